package com.github.fastqueue.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.annotation.JsonIgnore;
import com.github.fastqueue.Codec;
import com.github.fastqueue.FastQueue;
import com.github.fastqueue.Handler;
import com.github.fastqueue.JobStatus;
import com.github.fastqueue.TypeRef;
import com.github.fastqueue.Worker;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.math.BigDecimal;
import java.math.BigInteger;
import java.time.Duration;
import java.time.Instant;
import java.time.LocalDate;
import java.time.LocalDateTime;
import java.time.LocalTime;
import java.time.OffsetDateTime;
import java.time.ZoneId;
import java.time.ZonedDateTime;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * A value arrives unchanged, or its sender is told. Boot's codec is Jackson 3 here, and Jackson 2
 * in the run with Boot 3. The variable CHECK_SEED chooses other values.
 */
class CodecTest extends Fixture {
  private static final long SEED = Long.parseLong(System.getenv().getOrDefault("CHECK_SEED", "1"));
  private static final int ROUNDS = 200;
  private static final String RFC_3339 =
      "\"\\d{4}-\\d\\d-\\d\\dT\\d\\d:\\d\\d:\\d\\d(\\.\\d+)?(Z|[+-]\\d\\d:\\d\\d)\"";

  private static Codec ofBoot;

  private final RandomValues random = new RandomValues(SEED);

  @Retention(RetentionPolicy.RUNTIME)
  @ParameterizedTest
  @ValueSource(strings = {"built-in", "Jackson"})
  @interface EachCodec {}

  private Codec codec(String kind) {
    if (ofBoot == null) {
      ofBoot = start().getBean(Codec.class);
    }
    return kind.equals("Jackson") ? ofBoot : Codec.standard();
  }

  record Numbers(
      int small, long large, float single, double real, BigDecimal exact, BigInteger huge) {}

  record Times(
      Instant instant,
      OffsetDateTime offset,
      LocalDateTime local,
      LocalDate day,
      LocalTime time,
      Duration duration) {}

  record Tree(
      Optional<String> text,
      UUID id,
      TimeUnit unit,
      Set<Numbers> numbers,
      Map<String, Times> times,
      Map<OffsetDateTime, Boolean> byTime,
      List<Tree> children) {}

  private Numbers numbers() {
    return new Numbers(
        (int) random.integer(),
        random.integer(),
        random.decimal().floatValue(),
        random.real(),
        random.decimal(),
        BigInteger.valueOf(random.integer()).pow(3));
  }

  private Times times() {
    return new Times(
        random.time().toInstant(),
        random.time(),
        random.time().toLocalDateTime(),
        random.time().toLocalDate(),
        random.time().toLocalTime(),
        Duration.ofNanos(random.integer()));
  }

  private Tree tree(int depth) {
    return new Tree(
        random.flag() ? Optional.of(random.text()) : Optional.empty(),
        random.flag() ? new UUID(random.integer(), random.integer()) : null,
        random.oneOf(List.of(TimeUnit.values())),
        new LinkedHashSet<>(random.list(this::numbers)),
        random.map(random::text, this::times),
        random.map(random::time, random::flag),
        depth == 0 ? List.of() : random.list(() -> tree(depth - 1)));
  }

  @EachCodec
  void typedValuesArriveUnchanged(String kind) throws Exception {
    for (int i = 0; i < ROUNDS; i++) {
      Tree sent = tree(i % 10 == 0 ? 2 : 0);
      assertThat(passed(codec(kind), sent, Tree.class)).as("seed %d", SEED).isEqualTo(sent);
    }
  }

  record Mail(Map<String, Object> model) {}

  @EachCodec
  void untypedAmountsKeepTheirValue(String kind) throws Exception {
    for (int i = 0; i < ROUNDS; i++) {
      BigDecimal total = random.price();
      Mail got = passed(codec(kind), new Mail(Map.of("total", total)), Mail.class);
      assertThat(new BigDecimal(got.model().get("total").toString())).isEqualByComparingTo(total);
    }
  }

  static class Payment {
    public String id = "p1";
    private boolean isPaid;

    public boolean isPaid() {
      return isPaid;
    }
  }

  static class Account {
    public String id = "a1";
    long balance;
  }

  static class Animal {
    public String name = "Rex";
  }

  static class Dog extends Animal {
    public long tricks;
  }

  record Owner(List<Animal> pets) {}

  record Meeting(ZonedDateTime begin) {}

  record Measure(Object amount) {}

  record Ratio(double factor) {}

  @EachCodec
  void valueThatWouldChangeIsRejected(String kind) throws Exception {
    Codec codec = codec(kind);
    for (int i = 0; i < ROUNDS; i++) {
      var payment = new Payment();
      payment.isPaid = random.flag();
      arrivesOrFails(codec, payment, Payment::isPaid);
      var account = new Account();
      account.balance = random.integer();
      arrivesOrFails(codec, account, one -> one.balance);
      var dog = new Dog();
      dog.tricks = random.integer();
      var owner = new Owner(List.of(random.flag() ? dog : new Animal()));
      arrivesOrFails(codec, owner, one -> one.pets().get(0).getClass());
      ZoneId zone = ZoneId.of(random.oneOf(List.of("Europe/Berlin", "+02:00", "Z")));
      arrivesOrFails(codec, new Meeting(random.time().atZoneSameInstant(zone)), Meeting::begin);
      var amount = random.flag() ? random.decimal() : new BigDecimal("0.30000000000000005");
      arrivesOrFails(
          codec,
          new Measure(amount),
          one -> new BigDecimal(one.amount().toString()).stripTrailingZeros());
      arrivesOrFails(codec, new Ratio(random.real() / random.integer()), Ratio::factor);
    }
  }

  @SuppressWarnings("unchecked")
  private <T> void arrivesOrFails(Codec codec, T sent, Function<T, Object> content)
      throws Exception {
    String json;
    try {
      json = codec.encode(sent, sent.getClass());
    } catch (IllegalArgumentException refused) {
      return;
    }
    assertThat(content.apply((T) codec.decode(json, sent.getClass())))
        .as("seed %d: %s", SEED, json)
        .isEqualTo(content.apply(sent));
  }

  @EachCodec
  void valuesSurviveAPayloadAStepAndAResult(String kind) {
    Codec codec = codec(kind);
    var client = FastQueue.create(o -> o.url(NODE.url()).apiKey(NODE.apiKey()).codec(codec));
    var trees = client.queue(name, Tree.class, Tree.class);
    Handler<Tree, Tree> handler =
        (tree, job) -> {
          Tree saved = job.step("copy", Tree.class, () -> tree);
          job.wait("replay", Duration.ZERO);
          return saved;
        };
    List<Tree> sent = Stream.generate(() -> tree(1)).limit(30).toList();
    try (var worker = new Worker()) {
      worker.add(trees, handler).start();
      assertThat(trees.sendMany(sent).stream().map(job -> job.result(PATIENCE)))
          .as("seed %d", SEED)
          .containsExactlyElementsOf(sent);
    }
  }

  @EachCodec
  void untypedNanIsRejected(String kind) {
    for (Object value : List.of(new Measure(Double.NaN), Map.of("a", List.of(Double.NaN)))) {
      assertThatThrownBy(() -> codec(kind).encode(value, Object.class))
          .isInstanceOf(IllegalArgumentException.class);
    }
  }

  static class Unreadable {
    public final int left;
    public final int right;

    Unreadable(long left, String right) {
      this.left = (int) left;
      this.right = right.length();
    }

    Unreadable(String left, long right) {
      this(right, left);
    }
  }

  @Test
  void unreadablePayloadIsRejectedOnlyForAHandlerOfTheSameProgram() {
    var jobs = start().getBean(FastQueue.class).queue(name, Unreadable.class);
    jobs.send(new Unreadable(1, "a"));
    new Worker().add(jobs, (data, job) -> null);
    assertThatThrownBy(() -> jobs.send(new Unreadable("a", 1)))
        .hasMessageContaining("does not fit");
  }

  @Test
  void resultThatWouldChangeFailsOnlyItsReader() {
    var jobs = start().getBean(FastQueue.class).queue(name, String.class, Meeting.class);
    var sent = jobs.send("a");
    jobs.work(
        (data, job) -> new Meeting(ZonedDateTime.now(ZoneId.of("Europe/Berlin"))),
        o -> o.untilEmpty());
    assertThat(sent.status().state()).isEqualTo(JobStatus.State.DONE);
    assertThatThrownBy(sent::result).hasMessageContaining("$.begin");
  }

  static class Cached {
    public String id = "c1";
    @JsonIgnore String secret;
    transient int hash;

    public int getLength() {
      return id.length();
    }
  }

  @Test
  void ignoredAndComputedFieldsPass() throws Exception {
    var sent = new Cached();
    sent.secret = "s";
    sent.hash = 7;
    assertThat(passed(codec("Jackson"), sent, Cached.class).secret).isNull();
  }

  @EachCodec
  void timesAreWrittenAsRfc3339(String kind) throws Exception {
    for (int i = 0; i < ROUNDS; i++) {
      OffsetDateTime time = random.time();
      for (Object value : List.of(time, time.toInstant(), time.toZonedDateTime())) {
        assertThat(codec(kind).encode(value, value.getClass())).matches(RFC_3339);
      }
      assertThat(Codec.standard().encode(Map.of(time, 1), Object.class)).containsPattern(RFC_3339);
    }
  }

  @EachCodec
  void timesOfOtherLanguagesAreRead(String kind) throws Exception {
    for (String fraction : List.of("", ".5", ".000", ".123456", ".123456789")) {
      for (String offset : List.of("Z", "+00:00", "+05:30", "-08:00")) {
        String text = "2027-01-01T00:30:00" + fraction + offset;
        var time = OffsetDateTime.parse(text);
        for (Object value : List.of(time, time.toInstant(), time.toZonedDateTime())) {
          assertThat(codec(kind).decode('"' + text + '"', value.getClass())).isEqualTo(value);
        }
      }
    }
  }

  @EachCodec
  void numbersOfOtherLanguagesAreRead(String kind) throws Exception {
    Map<String, Object> numbers =
        Map.of(
            "3.0",
            3,
            "3",
            3.0,
            "1e+16",
            10_000_000_000_000_000L,
            "9007199254740993",
            (1L << 53) + 1,
            "1e-07",
            1e-7,
            "1e+21",
            BigInteger.TEN.pow(21),
            "18446744073709551616",
            BigInteger.TWO.pow(64),
            "\"19.90\"",
            new BigDecimal("19.90"));
    for (var number : numbers.entrySet()) {
      assertThat(codec(kind).decode(number.getKey(), number.getValue().getClass()))
          .isEqualTo(number.getValue());
    }
  }

  @Test
  void timeZoneOfTheApplicationApplies() throws Exception {
    set("spring.jackson.time-zone=UTC");
    Codec codec = start().getBean(Codec.class);
    assertThat(codec.decode("\"2027-01-01T00:30:00+01:00\"", OffsetDateTime.class))
        .hasToString("2026-12-31T23:30Z");
    var time = OffsetDateTime.parse("2027-01-01T00:30:00+01:00");
    assertThat(passed(codec, time, OffsetDateTime.class)).isAtSameInstantAs(time);
  }

  /** A signal is written without a type, and read with the type of its wait. */
  @Test
  void itemsOfAnUntypedValueKeepTheirTypeNames() throws Exception {
    Codec codec = codec("Jackson");
    var circle = new PayloadTest.Circle(1);
    var nested = Map.of("a", List.of(Optional.of(Set.of(circle))));
    var type = new TypeRef<Map<String, List<Optional<Set<PayloadTest.Shape>>>>>() {};
    assertThat(codec.decode(codec.encode(nested, Object.class), type.type())).isEqualTo(nested);
    assertThat(codec.encode(new Object[] {circle, null, 1}, Object.class))
        .isEqualTo("[{\"kind\":\"circle\",\"radius\":1},null,1]");
  }

  private static <T> T passed(Codec codec, T value, Class<T> type) throws Exception {
    return type.cast(codec.decode(codec.encode(value, type), type));
  }
}
