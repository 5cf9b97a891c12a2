package com.github.fastqueue;

import static com.github.fastqueue.Support.PATIENCE;
import static com.github.fastqueue.Support.assertContains;
import static com.github.fastqueue.Support.assertFails;
import static com.github.fastqueue.Support.deathOf;
import static com.github.fastqueue.Support.drain;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;

import com.github.fastqueue.FastQueueException.Invalid;
import com.github.fastqueue.internal.util.Json;
import java.lang.reflect.Type;
import java.math.BigDecimal;
import java.time.Duration;
import java.time.Instant;
import java.time.LocalDate;
import java.time.ZoneId;
import java.time.ZoneOffset;
import java.util.Date;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

@ExtendWith(FastQueueExtension.class)
class PayloadTest {
  enum Size {
    SMALL,
    LARGE
  }

  record Order(String item, int count, boolean paid, Size size, Optional<Instant> due) {
    Order {
      if (count < 0) {
        throw new IllegalArgumentException("count is negative");
      }
    }
  }

  record Page<T>(List<T> items, Map<Integer, T> byNumber) {}

  record Mixed(
      UUID id, BigDecimal price, LocalDate day, Duration time, long large, Set<String> tags) {}

  @SuppressWarnings("rawtypes")
  record Basket(List items) {}

  record Shelf<T>(T label, List<Basket> baskets) {}

  @SuppressWarnings("ArrayRecordComponent") // users have them
  record Tree<T>(T[] leaves, List<? extends T> fruit, List<Tree<T>> branches) {}

  record Book(List<? extends Page<Circle>> pages, Optional<? extends Page<Circle>> cover) {}

  record Box(Object content) {}

  record Named(Class<?> type) {}

  interface Shape {}

  record Circle(int radius) implements Shape {}

  static class Animal {
    String name = "Rex";
  }

  static class Dog extends Animal {
    int tricks = 3;
  }

  /** Its initialization shows that a payload has chosen it. */
  static final class Trap {
    static {
      SPRUNG.incrementAndGet();
    }

    private Trap() {}
  }

  private static final AtomicInteger SPRUNG = new AtomicInteger();
  private static final String ORDER =
      "{\"item\":\"tea\",\"count\":2,\"paid\":true,\"size\":\"SMALL\"}";

  @Test
  void valuesArriveAsTheyWereSent() throws Exception {
    var order =
        new Order(
            "tea", 2, true, Size.LARGE, Optional.of(Instant.parse("2040-01-02T03:04:05.678Z")));
    assertEquals(order, passed(order, Order.class));
    var page = new Page<>(List.of(order), Map.of(7, order));
    assertEquals(page, passed(page, new TypeRef<Page<Order>>() {}.type()));
    var mixed =
        new Mixed(
            UUID.randomUUID(),
            new BigDecimal("1.50"),
            LocalDate.of(2040, 1, 2),
            Duration.ofMillis(5),
            Long.MAX_VALUE,
            Set.of("a", "b"));
    assertEquals(mixed, passed(mixed, Mixed.class));
    assertEquals(3, ((Dog) passed(new Dog(), Dog.class)).tricks);
    assertEquals(Map.of("name", "Rex"), passed(new Animal(), Object.class));
    var zones = Map.of("home", ZoneId.of("Europe/Berlin"), "log", ZoneOffset.UTC);
    assertEquals(zones, passed(zones, new TypeRef<Map<String, ZoneId>>() {}.type()));
    var sizes = Map.of(Size.LARGE, true);
    assertEquals(sizes, passed(sizes, new TypeRef<Map<Size, Boolean>>() {}.type()));
  }

  @Test
  void queueRejectsATypeWithoutItsContents() {
    var client = FastQueue.create();
    for (Type type : erasedTypes()) {
      assertFails(Invalid.class, () -> client.queue("q", type, String.class), "payload", "TypeRef");
      assertFails(Invalid.class, () -> client.queue("q", String.class, type), "result", "TypeRef");
    }
    Type anyValues = new TypeRef<Map<String, ?>>() {}.type();
    assertEquals("q", client.queue("q", anyValues, Order[].class).name());
  }

  @Test
  void queueRejectsARawComponentOfARecord() {
    var client = FastQueue.create();
    for (Type type :
        List.of(Basket.class, Basket[].class, new TypeRef<Shelf<String>>() {}.type())) {
      assertFails(Invalid.class, () -> client.queue("q", type, String.class), "Basket.items");
    }
  }

  @Test
  void argumentOfARecordReachesItsArraysAndWildcards() throws Exception {
    Type type = new TypeRef<Tree<Circle>>() {}.type();
    assertEquals("q", FastQueue.create().queue("q", type, String.class).name());
    var sent = new Tree<Circle>(new Circle[] {new Circle(1)}, List.of(new Circle(2)), List.of());
    var got = (Tree<?>) passed(sent, type);
    assertArrayEquals(sent.leaves(), got.leaves());
    assertEquals(sent.fruit(), got.fruit());
  }

  @Test
  void wildcardKeepsTheArgumentsOfItsBound() throws Exception {
    var page = new Page<>(List.of(new Circle(1)), Map.of());
    var book = new Book(List.of(page), Optional.of(page));
    assertEquals(book, passed(book, Book.class));
  }

  @Test
  void publisherOrFutureIsNoValue(FastQueue client) {
    var queue = client.queue("jobs", Boolean.class).create(s -> s.maxAttempts(1));
    var jobs = queue.sendMany(List.of(true, false), Support::keep);
    java.util.concurrent.Flow.Publisher<String> lazy = subscriber -> {};
    drain(
        queue,
        (isStep, job) -> isStep ? job.step("s", Object.class, CompletableFuture::new) : lazy);
    jobs.forEach(job -> assertContains(deathOf(job), "whose work may not be done"));
  }

  @Test
  void lazyValueOrReturnedFailureIsNoSuccess(FastQueue client) {
    var queue = client.queue("jobs", Integer.class).create(s -> s.maxAttempts(1));
    var jobs = queue.sendMany(List.of(0, 1, 2, 3), Support::keep);
    Runnable later = () -> {};
    Object failure = new kotlin.Result("Failure(IOException: no disk)");
    List<Object> values = List.of(later, Stream.of(1), failure);
    drain(queue, (i, job) -> i < 3 ? values.get(i) : job.step("s", Object.class, () -> failure));
    assertContains(deathOf(jobs.get(0)), "whose work may not be done");
    assertContains(deathOf(jobs.get(1)), "whose work may not be done");
    assertContains(deathOf(jobs.get(2)), "has returned Failure(IOException: no disk)");
    assertContains(deathOf(jobs.get(3)), "has returned Failure(IOException: no disk)");

    var good = queue.send(0, Support::keep);
    drain(queue, (i, job) -> new kotlin.Result("Success(1)"));
    assertEquals(JobStatus.State.DONE, good.status().state());
  }

  @SuppressWarnings("rawtypes")
  private static <T> List<Type> erasedTypes() {
    return List.of(
        List.class,
        Map.class,
        Optional.class,
        Page.class,
        List[].class,
        new TypeRef<List<Page>>() {}.type(),
        new TypeRef<List<? extends T>>() {}.type(),
        new TypeRef<T[]>() {}.type());
  }

  @Test
  void stepOrWaitWithARawClassIsDeadBeforeItBegins(FastQueue client) {
    var queue = client.queue("jobs", Boolean.class).create(s -> s.maxAttempts(1));
    var jobs = queue.sendMany(List.of(true, false), Support::keep);
    var runs = new AtomicInteger();
    drain(
        queue,
        (isStep, job) -> {
          List<?> circles =
              isStep
                  ? job.step("s", List.class, () -> List.of(new Circle(runs.incrementAndGet())))
                  : job.waitFor("s", List.class, null);
          return ((Circle) circles.get(0)).radius();
        });
    jobs.forEach(job -> assertContains(deathOf(job), "invalid_step: \"s\"", "TypeRef"));
    assertEquals(0, runs.get());
  }

  @Test
  void bytesAreBase64AsInOtherLanguages() throws Exception {
    assertEquals("\"AP8=\"", Codec.standard().encode(new byte[] {0, -1}, byte[].class));
    assertArrayEquals(
        new byte[] {0, -1}, (byte[]) Codec.standard().decode("\"AP8=\"", byte[].class));
  }

  @Test
  void payloadThatDoesNotFitIsDeadAtOnce(FastQueue client) {
    Map<String, String> reasons =
        Map.of(
            "hello",
            "For plain text, use textQueue",
            "null",
            "must not be null",
            "[]",
            "Expected BEGIN_OBJECT",
            ORDER + "{}",
            "not JSON",
            ORDER.replace("\"count\":2,", ""),
            "$.count is missing",
            ORDER.replace("2", "2.5"),
            "$.count",
            ORDER.replace("2", "-2"),
            "count is negative",
            ORDER.replace("true", "\"yes\""),
            "$.paid",
            ORDER.replace("\"tea\"", "7"),
            "$.item",
            ORDER.replace("SMALL", "HUGE"),
            "No enum constant com.github.fastqueue.PayloadTest.Size.HUGE");
    var raw = client.textQueue("orders").create(s -> s.maxAttempts(1));
    var misfits = new HashMap<String, JobHandle<String>>();
    reasons.keySet().forEach(body -> misfits.put(body, raw.send(body, Support::keep)));
    raw.send(ORDER.replace("{", "{\"unknown\":[1],"));
    var ran = new CopyOnWriteArrayList<Order>();
    drain(client.queue("orders", Order.class), (order, job) -> ran.add(order));
    assertEquals(List.of(new Order("tea", 2, true, Size.SMALL, Optional.empty())), ran);
    misfits.forEach((body, job) -> {
      assertContains(deathOf(job), "invalid_payload:", "Order", reasons.get(body));
      assertEquals(1, job.status().attempts());
      assertEquals(Json.untyped(body), client.find(job.id()).get(0).data());
    });
  }

  @Test
  void payloadChoosesNoClass(FastQueue client) {
    String trap = PayloadTest.class.getName() + "$Trap";
    var hints = Map.of("@class", trap, "@type", trap, "class", trap);
    var boxes = client.queue("boxes", Box.class).create();
    boxes.send(new Box(hints));
    var got = new CopyOnWriteArrayList<Object>();
    drain(boxes, (box, job) -> got.add(box.content()));
    assertEquals(List.of(hints), got);

    var named =
        client
            .textQueue("named")
            .create(s -> s.maxAttempts(1))
            .send("{\"type\":\"" + trap + "\"}", Support::keep);
    drain(client.queue("named", Named.class), (payload, job) -> payload.type().getName());
    assertContains(deathOf(named), "invalid_payload:");
    assertEquals(0, SPRUNG.get());
  }

  @Test
  @SuppressWarnings("JavaUtilDate") // users have them
  void valueThatWouldChangeIsNotSent(FastQueue client) {
    client.textQueue("jobs").create();
    Map<String, Runnable> sends =
        Map.of(
            "arrive changed", () -> client.queue("jobs", Animal.class).send(new Dog()),
            "Shape is abstract", () -> client.queue("jobs", Shape.class).send(new Circle(1)),
            "Use a record",
                () -> client.queue("jobs", Box.class).send(new Box((Runnable) () -> {})),
            "anonymous", () -> client.queue("jobs", Box.class).send(new Box(new Animal() {})),
            "Use Instant", () -> client.queue("jobs", Date.class).send(new Date()),
            "NaN", () -> client.queue("jobs", Double.class).send(Double.NaN),
            "must not be null", () -> client.queue("jobs", Order.class).send(null));
    sends.forEach((reason, send) -> assertFails(Invalid.class, send::run, reason));
    assertEquals(0L, client.textQueue("jobs").details().get("message_count"));
  }

  @Test
  void ownCodecConvertsPayloadsAndResults(TestNode node) {
    var reversing =
        new Codec() {
          @Override
          public String encode(Object value, Type type) {
            return new StringBuilder((String) value).reverse().toString();
          }

          @Override
          public Object decode(String json, Type type) {
            return encode(json, type);
          }
        };
    var client = FastQueue.create(o -> o.url(node.url()).apiKey(node.apiKey()).codec(reversing));
    var jobs = client.queue("jobs", String.class, String.class).create();
    var job = jobs.send("abc", Support::keep);
    drain(jobs, (text, running) -> text + "d");
    assertEquals("abcd", job.result(PATIENCE));
    assertEquals("dcba", client.textQueue("jobs").job(job.id()).result(PATIENCE));
  }

  private static Object passed(Object value, Type type) throws Exception {
    return Codec.standard().decode(Codec.standard().encode(value, type), type);
  }
}
