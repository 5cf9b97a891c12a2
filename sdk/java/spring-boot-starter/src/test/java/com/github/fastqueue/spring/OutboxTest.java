package com.github.fastqueue.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowable;

import com.github.fastqueue.FastQueue;
import com.github.fastqueue.Job;
import com.github.fastqueue.JobQueue;
import com.github.fastqueue.JobStatus;
import com.zaxxer.hikari.HikariDataSource;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Semaphore;
import java.util.function.Supplier;
import javax.sql.DataSource;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.dao.DataAccessException;
import org.springframework.dao.DuplicateKeyException;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DataSourceTransactionManager;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.transaction.IllegalTransactionStateException;
import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.transaction.TransactionDefinition;
import org.springframework.transaction.annotation.EnableTransactionManagement;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.transaction.support.TransactionTemplate;

/** The outbox with a real PostgreSQL and the real relay. */
@Tag("slow")
class OutboxTest extends Fixture {
  private static Postgres postgres;
  private static JdbcTemplate jdbc;

  @BeforeAll
  static void startPostgres() throws Exception {
    postgres = new Postgres();
    jdbc = new JdbcTemplate(new DriverManagerDataSource("jdbc:" + postgres.url()));
    jdbc.execute(fastqueue("relay", "--print-schema"));
    jdbc.execute("CREATE TABLE images (path text)");
  }

  @AfterAll
  static void stopPostgres() throws Exception {
    postgres.stop();
  }

  @BeforeEach
  void emptyTables() {
    jdbc.execute("TRUNCATE fastqueue_outbox, images");
  }

  /** Without auto-commit, the pool would silently drop a row that no transaction commits. */
  @EnableTransactionManagement
  static class Database {
    @Bean
    HikariDataSource dataSource() {
      var pool = new HikariDataSource();
      pool.setJdbcUrl("jdbc:" + postgres.url());
      pool.setMaximumPoolSize(2);
      pool.setAutoCommit(false);
      return pool;
    }

    @Bean
    DataSourceTransactionManager transactions(DataSource dataSource) {
      return new DataSourceTransactionManager(dataSource);
    }
  }

  static class Uploads {
    @Autowired DataSource dataSource;
    @Autowired FastQueueOutbox outbox;

    @Transactional
    void save(JobQueue<Image, ?> queue, Image image) {
      new JdbcTemplate(dataSource).update("INSERT INTO images VALUES (?)", image.path());
      outbox.send(queue, image, o -> o.group("ada").priority(5).attribute("from", "a \"b\", {c}"));
      if (image.width() < 0) {
        throw new IllegalArgumentException("negative width");
      }
    }
  }

  static class Resizer {
    final List<String> seen = new CopyOnWriteArrayList<>();

    @FastQueueListener(queue = "${q}")
    void resize(Image image, Job job) {
      seen.add(image.path() + " " + job.group().orElse("") + " " + job.attributes().get("from"));
    }
  }

  @Test
  void onlyTheCommittedJobRuns() throws Exception {
    var context = start(Database.class, Uploads.class, Resizer.class);
    var images = context.getBean(FastQueue.class).queue(name, Image.class);
    var uploads = context.getBean(Uploads.class);
    assertThatThrownBy(() -> uploads.save(images, new Image("bad", -1)))
        .hasMessage("negative width");
    assertThat(column("SELECT body FROM fastqueue_outbox")).isEmpty();
    uploads.save(images, new Image("gut-ä😀", 1));
    assertThat(column("SELECT path FROM images")).containsExactly("gut-ä😀");
    assertThat(column("SELECT priority FROM fastqueue_outbox")).containsExactly("5");

    fastqueue("relay", "--postgres", postgres.url(), "--once");
    assertThat(column("SELECT body FROM fastqueue_outbox")).isEmpty();
    eventually(() ->
        assertThat(context.getBean(Resizer.class).seen)
            .containsExactly("gut-ä😀 ada a \"b\", {c}"));
  }

  @Test
  void otherTableNeedsNoNodeAndItsKeyFindsTheDelayedJob() throws Exception {
    jdbc.execute(
        "CREATE SCHEMA shop; " + fastqueue("relay", "--print-schema", "--table", "shop.Jobs"));
    set("fastqueue.outbox.table=shop.Jobs", "fastqueue.url=http://127.0.0.1:" + freePort());
    var context = start(Database.class);
    var texts = context.getBean(FastQueue.class).textQueue(name);
    String key =
        transactions(context)
            .execute(status ->
                context
                    .getBean(FastQueueOutbox.class)
                    .send(texts, "later", o -> o.delay(Duration.ofHours(1))));
    fastqueue("relay", "--postgres", postgres.url(), "--table", "shop.Jobs", "--once");
    assertThat(queue.jobByKey(key).status().state()).isEqualTo(JobStatus.State.DELAYED);
  }

  @Test
  void sendThatCouldBeLostIsRejected() {
    var context = start(Database.class);
    var outbox = context.getBean(FastQueueOutbox.class);
    var errors = new ArrayList<Throwable>();
    Runnable send = () -> errors.add(catchThrowable(() -> outbox.send(queue, "x")));

    send.run(); // without a transaction
    var other = new DataSourceTransactionManager(jdbc.getDataSource());
    new TransactionTemplate(other).executeWithoutResult(status -> send.run());
    var afterCommit =
        new TransactionSynchronization() {
          @Override
          public void afterCompletion(int status) { // where a @TransactionalEventListener runs
            send.run();
          }
        };
    transactions(context)
        .executeWithoutResult(
            status -> TransactionSynchronizationManager.registerSynchronization(afterCommit));

    assertThat(errors).hasSize(3).allMatch(IllegalTransactionStateException.class::isInstance);
    assertThatThrownBy(() -> outbox.send(queue, "x", o -> o.set("s")))
        .hasMessageContaining("no column for");
    assertThat(column("SELECT body FROM fastqueue_outbox")).isEmpty();
  }

  @Test
  void callbackAfterTheCommitNeedsItsOwnTransaction() {
    var context = start(Database.class);
    var outbox = context.getBean(FastQueueOutbox.class);
    var own = transactions(context);
    own.setPropagationBehavior(TransactionDefinition.PROPAGATION_REQUIRES_NEW);
    var callbacks =
        new TransactionSynchronization() {
          @Override
          public void beforeCommit(boolean isReadOnly) {
            outbox.send(queue, "before");
          }

          @Override
          public void afterCommit() {
            own.executeWithoutResult(status -> outbox.send(queue, "own"));
            outbox.send(queue, "late");
          }
        };
    Throwable error =
        catchThrowable(() ->
            own.executeWithoutResult(
                status -> TransactionSynchronizationManager.registerSynchronization(callbacks)));
    assertThat(column("SELECT body FROM fastqueue_outbox")).containsExactly("before", "own");
    assertThat(error).isInstanceOf(IllegalTransactionStateException.class);
  }

  /** The called method joins a transaction that has ended, and Spring reports it as active. */
  @ParameterizedTest
  @ValueSource(strings = {"commit", "rollback", "failed commit"})
  void transactionalMethodCannotSendAfterTheEnd(String end) {
    var context = start(Database.class, Uploads.class);
    var images = context.getBean(FastQueue.class).queue(name, Image.class);
    var uploads = context.getBean(Uploads.class);
    var errors = new ArrayList<Throwable>();
    var callbacks =
        new TransactionSynchronization() {
          @Override
          public void beforeCommit(boolean isReadOnly) {
            assertThat(end).isEqualTo("commit");
          }

          @Override
          public void afterCompletion(int status) {
            errors.add(catchThrowable(() -> uploads.save(images, new Image("late", 1))));
          }
        };
    Throwable failure =
        catchThrowable(() ->
            transactions(context)
                .executeWithoutResult(status -> {
                  TransactionSynchronizationManager.registerSynchronization(callbacks);
                  assertThat(end).isNotEqualTo("rollback");
                }));
    assertThat(failure == null).isEqualTo(end.equals("commit"));
    assertThat(errors).singleElement().isInstanceOf(IllegalTransactionStateException.class);
  }

  /** A query binds its connection to any transaction, but nothing commits that connection. */
  @Test
  void transactionOfAnotherDataSourceIsNotEnough() {
    var context = start(Database.class);
    var outbox = context.getBean(FastQueueOutbox.class);
    var other = new TransactionTemplate(new DataSourceTransactionManager(jdbc.getDataSource()));
    other.executeWithoutResult(status -> {
      new JdbcTemplate(context.getBean(DataSource.class)).execute("SELECT 1");
      assertThatThrownBy(() -> outbox.send(queue, "lost"))
          .isInstanceOf(IllegalTransactionStateException.class);
    });
    transactions(context)
        .executeWithoutResult(own -> other.executeWithoutResult(s -> outbox.send(queue, "kept")));
    assertThat(column("SELECT body FROM fastqueue_outbox")).containsExactly("kept");
  }

  static class SlowWriter {
    static final Semaphore BEGAN = new Semaphore(0);
    @Autowired DataSource dataSource;

    @Transactional(rollbackFor = Exception.class)
    @FastQueueListener(queue = "${q}", concurrency = "2")
    void write(int millis) throws InterruptedException {
      new JdbcTemplate(dataSource).update("INSERT INTO images VALUES (?)", "after " + millis);
      BEGAN.release();
      Thread.sleep(millis);
    }
  }

  @Test
  void stopCommitsAShortJobAndRollsBackALongOne() throws Exception {
    set("fastqueue.listeners.drain-time=4s");
    var context = start(Database.class, SlowWriter.class);
    var endless = queue.send("600000");
    var brief = queue.send("500");
    SlowWriter.BEGAN.acquire(2);
    context.close();
    assertThat(column("SELECT path FROM images")).containsExactly("after 500");
    assertThat(brief.status().state()).isEqualTo(JobStatus.State.DONE);
    assertThat(endless.status().state()).isEqualTo(JobStatus.State.READY);
  }

  static class Catcher {
    @Autowired DataSource dataSource;
    @Autowired PlatformTransactionManager manager;

    @Transactional
    @FastQueueListener(queue = "${q}")
    boolean write(boolean hasSavepoint) {
      var sql = new JdbcTemplate(dataSource);
      sql.update("INSERT INTO images VALUES (?)", "savepoint " + hasSavepoint);
      var nested = new TransactionTemplate(manager);
      nested.setPropagationBehavior(TransactionDefinition.PROPAGATION_NESTED);
      try {
        if (hasSavepoint) {
          nested.executeWithoutResult(status -> sql.execute("SELECT 1 / 0"));
        } else {
          sql.execute("SELECT 1 / 0");
        }
        return false;
      } catch (DataAccessException e) {
        return true;
      }
    }
  }

  @Test
  void caughtSqlErrorFailsTheJobUnlessASavepointHasUndoneIt() {
    start(Database.class, Catcher.class);
    assertThat(reasonOfDeath(queue.send("false"))).contains("ON CONFLICT");
    assertThat(run("true")).isEqualTo("true");
    assertThat(column("SELECT path FROM images")).containsExactly("savepoint true");
  }

  @Test
  void ownUuidIsTheKeyOfTheJob() throws Exception {
    var context = start(Database.class);
    var outbox = context.getBean(FastQueueOutbox.class);
    String key = UUID.randomUUID().toString();
    Supplier<String> send =
        () -> transactions(context).execute(status -> outbox.send(queue, "order", o -> o.key(key)));
    assertThat(send.get()).isEqualTo(key);
    assertThatThrownBy(send::get).isInstanceOf(DuplicateKeyException.class);
    fastqueue("relay", "--postgres", postgres.url(), "--once");
    assertThat(queue.jobByKey(key).status().state()).isEqualTo(JobStatus.State.READY);
  }

  @AutoConfigureTestNode
  static class WithNode {}

  @AutoConfigureTestNode
  @AutoConfigureTestRelay
  static class WithRelay {}

  @Test
  void testRelaySendsOnlyTheCommittedRowsOfItsContext() {
    jdbc.update("INSERT INTO fastqueue_outbox (queue, body) VALUES (?, 'foreign')", name);
    var context = start(WithRelay.class, Database.class, Uploads.class, Resizer.class);
    var client = context.getBean(FastQueue.class);
    var images = client.queue(name, Image.class);
    var uploads = context.getBean(Uploads.class);
    assertThatThrownBy(() -> uploads.save(images, new Image("bad", -1)))
        .hasMessage("negative width");
    uploads.save(client.queue("missing", Image.class), new Image("rejected", 1));
    uploads.save(images, new Image("good", 1));
    eventually(() -> {
      assertThat(context.getBean(Resizer.class).seen).containsExactly("good ada a \"b\", {c}");
      assertThat(column("SELECT body FROM fastqueue_outbox WHERE error IS NULL"))
          .containsExactly("foreign");
    });
    assertThat(column("SELECT error FROM fastqueue_outbox WHERE queue = 'missing'"))
        .singleElement()
        .asString()
        .startsWith("queue_not_found");
  }

  @Test
  void rowThatNoRelaySendsStaysAndGetsAWarning() {
    var context = start(WithNode.class, Database.class);
    try (var warnings = new Warnings()) {
      transactions(context)
          .executeWithoutResult(
              status -> context.getBean(FastQueueOutbox.class).send(queue, "waits"));
      eventually(() -> assertThat(warnings.with("fastqueue relay")).hasSize(1));
    }
    assertThat(column("SELECT body FROM fastqueue_outbox")).containsExactly("waits");
  }

  private static TransactionTemplate transactions(ConfigurableApplicationContext context) {
    return new TransactionTemplate(context.getBean(PlatformTransactionManager.class));
  }

  private static List<String> column(String query) {
    return jdbc.queryForList(query, String.class);
  }
}
