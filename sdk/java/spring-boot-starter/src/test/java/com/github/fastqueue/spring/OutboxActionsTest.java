package com.github.fastqueue.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.github.fastqueue.DeployCheck;
import com.github.fastqueue.FastQueue;
import com.github.fastqueue.Job;
import com.github.fastqueue.JobQueue;
import com.github.fastqueue.JobStatus;
import com.github.fastqueue.JobStatus.State;
import com.github.fastqueue.SendOptions;
import com.github.fastqueue.SendOptions.IfExists;
import com.github.fastqueue.Stopped;
import com.github.fastqueue.TestNode;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.function.Consumer;
import javax.sql.DataSource;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.context.annotation.Bean;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DataSourceTransactionManager;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.transaction.IllegalTransactionStateException;
import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.transaction.support.TransactionTemplate;

/** Rows with options and actions have the same results with the test relay and the real one. */
@Tag("slow")
class OutboxActionsTest extends Fixture {
  private static final Duration HOUR = Duration.ofHours(1);
  private static Postgres postgres;
  private static JdbcTemplate jdbc;

  private FastQueue client;
  private FastQueueOutbox outbox;
  private TransactionTemplate transactions;
  private JobQueue<String, String> orders; // has the listener
  private JobQueue<String, String> idle;

  @BeforeAll
  static void startPostgres() throws Exception {
    postgres = new Postgres();
    jdbc = new JdbcTemplate(new DriverManagerDataSource("jdbc:" + postgres.url()));
    jdbc.execute(fastqueue("relay", "--print-schema"));
  }

  @AfterAll
  static void stopPostgres() throws Exception {
    postgres.stop();
  }

  @BeforeEach
  void emptyTable() {
    jdbc.execute("TRUNCATE fastqueue_outbox");
  }

  static class Shop {
    @Bean
    DataSource dataSource() {
      return jdbc.getDataSource();
    }

    @Bean
    DataSourceTransactionManager transactions(DataSource dataSource) {
      return new DataSourceTransactionManager(dataSource);
    }

    @FastQueueListener(queue = "orders")
    String order(Job job) {
      try {
        return job.waitFor("approval", Image.class, HOUR)
            + " "
            + job.waitFor("note", String.class, HOUR);
      } catch (Stopped e) {
        return "stopped: " + e.reason();
      }
    }
  }

  @AutoConfigureTestNode
  @AutoConfigureTestRelay
  static class WithTestRelay {}

  static class WithRealRelay {
    @Bean
    TestNode node() {
      return TestNode.start("--postgres", postgres.url());
    }
  }

  @ParameterizedTest
  @ValueSource(classes = {WithTestRelay.class, WithRealRelay.class})
  void sendsTakeAllOptions(Class<?> relay) {
    startShop(relay);
    Instant later = Instant.now().plus(HOUR);
    String uuid = UUID.randomUUID().toString();
    for (String text : List.of("first", "second")) {
      commit(() -> {
        outbox.send(idle, text, o -> o.key("cart \"7\"").ifExists(IfExists.REPLACE).at(later));
        outbox.send(idle, text, o -> o.key(uuid).ifExists(IfExists.IGNORE));
      });
    }
    String ownKey = transactions.execute(status -> outbox.send(idle, "kept", o -> o.keep(HOUR)));
    awaitRelay();

    assertThat(client.find("cart \"7\""))
        .singleElement()
        .matches(job -> job.data().equals("second") && job.status().state() == State.DELAYED);
    assertThat(client.find(uuid)).singleElement().matches(job -> job.data().equals("first"));
    assertThat(idle.jobByKey(ownKey).cancel()).isTrue();
    assertThat(idle.jobByKey(ownKey, null, true).status().state()).isEqualTo(State.CANCELLED);
    assertThat(errors()).isEmpty();
  }

  @ParameterizedTest
  @ValueSource(classes = {WithTestRelay.class, WithRealRelay.class})
  void committedSignalsAndStopsReachTheirJobs(Class<?> relay) {
    startShop(relay);
    commit(() -> outbox.send(orders, "lamp", o -> o.key("order-1").keep(HOUR)));
    rollBack(() -> outbox.job(orders, "order-1").signal("approval", new Image("wrong", 0)));
    rollBack(() -> outbox.job(orders, "order-1").cancel());
    commit(() -> {
      outbox.job(orders, "order-1").signal("approval", new Image("ä😀", 1));
      outbox.job(orders, "order-1").signal("note", null);
      outbox.send(orders, "desk", o -> o.key("order-2").keep(HOUR));
      outbox.send(orders, "sofa", o -> o.key("order-3").keep(HOUR));
    });
    awaitRelay();
    for (String key : List.of("order-2", "order-3")) {
      eventually(() -> assertThat(orders.jobByKey(key).status().waiting()).isPresent());
    }
    commit(() -> outbox.job(orders, "order-2").stop("withdrawn"));
    commit(() -> outbox.job(orders, "order-3").stopBeforeCommit("too dear"));

    assertThat(resultOf("order-1")).isEqualTo(new Image("ä😀", 1) + " null");
    assertThat(resultOf("order-2")).isEqualTo("stopped: withdrawn");
    assertThat(resultOf("order-3")).isEqualTo("stopped: too dear");
  }

  @ParameterizedTest
  @ValueSource(classes = {WithTestRelay.class, WithRealRelay.class})
  void cancelHitsOnlyTheEarlierJobOfItsKey(Class<?> relay) {
    startShop(relay);
    var grouped =
        client.queue("grouped", String.class).create(s -> s.fifo(true).deduplicatePerGroup(true));
    commit(() -> {
      outbox.job(idle, outbox.send(idle, "plain")).cancel();
      outbox.send(idle, "old", o -> o.key("k").ifExists(IfExists.IGNORE));
      outbox.job(idle, "k").cancel();
      outbox.send(idle, "new", o -> o.key("k").ifExists(IfExists.IGNORE));
      outbox.send(grouped, "of ada", o -> o.key("g").group("ada"));
      outbox.send(grouped, "of bob", o -> o.key("g").group("bob"));
      outbox.job(grouped, "g", "ada").cancel();
    });
    awaitRelay();

    assertThat(errors()).isEmpty();
    assertThat(idle.details()).containsEntry("message_count", 1L);
    assertThat(client.find("k")).singleElement().matches(job -> job.data().equals("new"));
    assertThat(client.find("g", "ada"))
        .singleElement()
        .matches(job -> job.status().state() == JobStatus.State.CANCELLED);
    assertThat(client.find("g", "bob")).singleElement().matches(job -> !job.status().hasEnded());
  }

  @ParameterizedTest
  @ValueSource(classes = {WithTestRelay.class, WithRealRelay.class})
  void rowsWithoutAJobOrQueueBlockNoOthers(Class<?> relay) {
    startShop(relay);
    var late = client.queue("late", String.class);
    var fifo = client.queue("fifo", String.class).create(s -> s.fifo(true));
    fifo.send("older", o -> o.key("unsent").group("ada"));
    commit(() -> {
      outbox.send(late, "waits", o -> o.key("late-1"));
      outbox.job(idle, "gone").stop(null);
      outbox.job(idle, "gone").cancel();
      outbox.job(idle, "gone").signal("approval", 1);
      outbox.send(idle, "passes", o -> o.key("gone"));
      outbox.send(fifo, "lacks a group", o -> o.key("unsent"));
      outbox.job(fifo, "unsent").cancel();
    });
    eventually(() -> assertThat(client.find("gone")).hasSize(1));
    late.create();
    awaitRelay();

    assertThat(client.find("late-1")).hasSize(1);
    assertThat(errors()).containsExactly("message_not_found", "invalid", "invalid");
    assertThat(fifo.details()).containsEntry("message_count", 1L);
  }

  @Test
  void onlyABareUuidKeyStaysAPlainRow() {
    startShop(OutboxTest.WithNode.class);
    String uuid = UUID.randomUUID().toString();
    commit(() -> outbox.send(idle, "plain", o -> o.key(uuid).priority(1)));
    commit(() -> outbox.send(idle, "named", o -> o.key("k").attribute("from", "shop")));
    String query =
        "SELECT (id::text = ?) || ' ' || attributes::text FROM fastqueue_outbox ORDER BY seq";
    assertThat(jdbc.queryForList(query, String.class, uuid))
        .containsExactly(
            "true {}",
            "false {\"from\": \"shop\", \"fastqueue.options\": {\"MessageDeduplicationId\": \"k\"}}");
  }

  @Test
  void checkInsertsNoRow() {
    startShop(OutboxTest.WithNode.class);
    var check = new DeployCheck(line -> {});
    try (check) {
      commit(() -> outbox.job(idle, outbox.send(idle, "replayed")).cancel());
    }
    commit(() -> outbox.send(idle, "real"));
    assertThat(jdbc.queryForList("SELECT body FROM fastqueue_outbox", String.class))
        .containsExactly("\"real\"");
  }

  @Test
  void badInputInsertsNoRow() {
    startShop(OutboxTest.WithNode.class);
    Map<String, Runnable> calls =
        Map.of(
            "key must have", () -> outbox.job(idle, "k".repeat(129)),
            "group must have", () -> outbox.job(idle, "k", ""),
            "name of a signal", () -> outbox.job(idle, "k").signal("", 1),
            "signal's value", () -> outbox.job(idle, "k").signal("s", "x".repeat(256 << 10)),
            "reason", () -> outbox.job(idle, "k").stop("ä".repeat(129)),
            "needs a key", send(o -> o.ifExists(IfExists.ONCE)),
            "at or delay", send(o -> o.at(Instant.now()).delay(HOUR)),
            "30 days", send(o -> o.keep(Duration.ofDays(31))));
    commit(() ->
        calls.forEach((text, call) -> assertThatThrownBy(call::run).hasMessageContaining(text)));
    assertThatThrownBy(() -> outbox.job(idle, "k").cancel())
        .isInstanceOf(IllegalTransactionStateException.class);
    assertThat(jdbc.queryForList("SELECT id FROM fastqueue_outbox")).isEmpty();
  }

  private void startShop(Class<?> relay) {
    var context = start(relay, Shop.class);
    client = context.getBean(FastQueue.class);
    outbox = context.getBean(FastQueueOutbox.class);
    transactions = new TransactionTemplate(context.getBean(PlatformTransactionManager.class));
    orders = client.queue("orders", String.class, String.class);
    idle = client.queue("idle", String.class, String.class).create();
  }

  private Runnable send(Consumer<SendOptions> options) {
    return () -> outbox.send(idle, "x", options);
  }

  private void commit(Runnable work) {
    transactions.executeWithoutResult(status -> work.run());
  }

  private void rollBack(Runnable work) {
    transactions.executeWithoutResult(status -> {
      work.run();
      status.setRollbackOnly();
    });
  }

  private String resultOf(String key) {
    return orders.jobByKey(key, null, true).result(PATIENCE);
  }

  private static void awaitRelay() {
    String query = "SELECT body FROM fastqueue_outbox WHERE error IS NULL";
    eventually(() -> assertThat(jdbc.queryForList(query)).isEmpty());
  }

  /** Returns the codes of the rejected rows. */
  private static List<String> errors() {
    return jdbc.queryForList(
        "SELECT split_part(error, ':', 1) FROM fastqueue_outbox ORDER BY seq", String.class);
  }
}
