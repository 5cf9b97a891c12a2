package com.github.fastqueue.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowable;

import com.github.fastqueue.FastQueue;
import com.github.fastqueue.Handler;
import com.github.fastqueue.Job;
import com.github.fastqueue.JobQueue;
import com.github.fastqueue.Worker;
import jakarta.persistence.ElementCollection;
import jakarta.persistence.Entity;
import jakarta.persistence.EntityManagerFactory;
import jakarta.persistence.Id;
import jakarta.persistence.Table;
import jakarta.validation.constraints.NotEmpty;
import java.io.IOException;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.sql.Connection;
import java.time.Duration;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.Callable;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Semaphore;
import java.util.concurrent.locks.LockSupport;
import javax.sql.DataSource;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.dao.DataAccessException;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DataSourceTransactionManager;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.orm.jpa.EntityManagerFactoryUtils;
import org.springframework.orm.jpa.JpaTransactionManager;
import org.springframework.orm.jpa.LocalContainerEntityManagerFactoryBean;
import org.springframework.orm.jpa.persistenceunit.PersistenceManagedTypes;
import org.springframework.orm.jpa.vendor.HibernateJpaVendorAdapter;
import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.transaction.TransactionSystemException;
import org.springframework.transaction.annotation.EnableTransactionManagement;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.transaction.support.TransactionTemplate;

/** The rules for transactions on a real PostgreSQL, with JDBC and with JPA. */
@Tag("slow")
class DatabaseTransactionTest extends Fixture {
  private static Postgres postgres;
  private static JdbcTemplate jdbc;

  private final JobQueue<String, String> next = create(name + "-next", 1);
  private final Warnings warnings = new Warnings();
  private ConfigurableApplicationContext context;
  private Members members;

  @Retention(RetentionPolicy.RUNTIME)
  @ParameterizedTest
  @ValueSource(classes = {Jdbc.class, Jpa.class})
  @interface EachManager {}

  @BeforeAll
  static void startPostgres() throws Exception {
    postgres = new Postgres();
    jdbc = new JdbcTemplate(new DriverManagerDataSource("jdbc:" + postgres.url()));
    jdbc.execute(fastqueue("relay", "--print-schema"));
    jdbc.execute(
        "CREATE TABLE member (id uuid PRIMARY KEY, name text CHECK (name <> '') UNIQUE INITIALLY DEFERRED)");
    jdbc.execute("CREATE TABLE member_tags (member_id uuid, tags text)");
  }

  @AfterAll
  static void stopPostgres() throws Exception {
    postgres.stop();
  }

  @AfterEach
  void cleanUp() {
    warnings.close();
    jdbc.execute("TRUNCATE member, fastqueue_outbox");
  }

  @Entity(name = "member")
  @Table(name = "member")
  static class Member {
    @Id public UUID id = UUID.randomUUID();
    @NotEmpty public String name;
    @ElementCollection public List<String> tags;
  }

  interface Members {
    void add(String name);
  }

  static class Jdbc {
    @Bean
    PlatformTransactionManager transactions(DataSource source) {
      return new DataSourceTransactionManager(source);
    }

    @Bean
    Members members() {
      return name -> jdbc.update("INSERT INTO member VALUES (?, ?)", UUID.randomUUID(), name);
    }
  }

  static class Jpa {
    @Bean
    LocalContainerEntityManagerFactoryBean entities(DataSource source) {
      var factory = new LocalContainerEntityManagerFactoryBean();
      factory.setDataSource(source);
      factory.setJpaVendorAdapter(new HibernateJpaVendorAdapter());
      factory.setManagedTypes(PersistenceManagedTypes.of(Member.class.getName()));
      return factory;
    }

    @Bean
    PlatformTransactionManager transactions(EntityManagerFactory entities) {
      return new JpaTransactionManager(entities);
    }

    @Bean
    Members members(EntityManagerFactory entities) {
      return name -> {
        var member = new Member();
        member.name = name;
        EntityManagerFactoryUtils.getTransactionalEntityManager(entities).persist(member);
      };
    }
  }

  @EnableTransactionManagement(proxyTargetClass = true)
  static class Application {
    static volatile Handler.WithoutResult<String> work;

    @Bean
    static DataSource dataSource() {
      return jdbc.getDataSource();
    }

    @FastQueueListener(queue = "${q}", text = true)
    void plain(String text, Job job) throws Exception {
      work.handle(text, job);
    }

    @Transactional
    @FastQueueListener(queue = "${q}-transactional", text = true, timeLimit = "${limit:}")
    void transactional(String text, Job job) throws Exception {
      work.handle(text, job);
    }
  }

  /** Returns the queue of the transactional listener. */
  private JobQueue<String, String> launch(Class<?> manager) {
    var transactional = create(name + "-transactional", 1);
    context = start(Application.class, manager);
    members = context.getBean(Members.class);
    return transactional;
  }

  @EachManager
  void onlyAListenerThatSucceedsCommits(Class<?> manager) {
    var jobs = launch(manager);
    Application.work =
        (what, job) -> {
          members.add(what);
          context.getBean(FastQueueOutbox.class).send(next, what);
          switch (what) {
            case "checked" -> throw new IOException("no disk");
            case "step" -> job.step("save", () -> {});
            case "caught" -> catchSqlError();
            default -> {}
          }
        };
    assertThat(reasonOfDeath(jobs.send("checked"))).contains("no disk");
    assertThat(reasonOfDeath(jobs.send("step"))).contains("Move @Transactional");
    assertThat(reasonOfDeath(jobs.send("caught"))).contains("ON CONFLICT");
    jobs.send("good").result(PATIENCE);
    Application.work =
        (what, job) -> {
          context.getBean(PlatformTransactionManager.class).getTransaction(null);
          members.add(what);
        };
    assertThat(reasonOfDeath(queue.send("open"))).contains("neither committed nor rolled back");
    assertThat(names()).containsExactly("good");
    assertThat(jdbc.queryForList("SELECT body FROM fastqueue_outbox", String.class))
        .containsExactly("good");
  }

  @EachManager
  void timeLimitRollsBackWritesThatWaitForALock(Class<?> manager) throws Exception {
    set("limit=2s");
    var jobs = launch(manager);
    var ended = new Semaphore(0);
    Application.work =
        (what, job) -> {
          TransactionSynchronizationManager.registerSynchronization(
              new TransactionSynchronization() {
                @Override
                public void afterCompletion(int status) {
                  ended.release();
                }
              });
          members.add(what);
        };
    transaction(() -> members.add("first"));
    try (Connection other = jdbc.getDataSource().getConnection();
        var statement = other.createStatement()) {
      other.setAutoCommit(false);
      statement.execute("LOCK member");
      assertThat(reasonOfDeath(jobs.send("late")))
          .startsWith("time_limit")
          .contains("has not returned");
    }
    ended.acquire();
    assertThat(names()).containsExactly("first");
  }

  @EachManager
  void timeLimitEndsAnImportThatSkipsBadRows(Class<?> manager) throws Exception {
    launch(manager);
    var ended = new Semaphore(0);
    var skipped = new CopyOnWriteArrayList<RuntimeException>();
    Handler<String, String> handler =
        Handler.of((what, job) -> {
          try {
            for (String member : List.of("ada", "bob")) {
              try {
                transaction(() -> members.add(member));
              } catch (RuntimeException e) {
                skipped.add(e);
              }
            }
          } finally {
            ended.release();
          }
        });
    transaction(() -> members.add("first"));
    var rules = context.getBean(FastQueueTransactions.class);
    try (var worker = new Worker();
        Connection other = jdbc.getDataSource().getConnection();
        var statement = other.createStatement()) {
      other.setAutoCommit(false);
      statement.execute("LOCK member");
      worker.add(next, handler, o -> rules.applyTo(o.timeLimit(Duration.ofSeconds(2)))).start();
      assertThat(reasonOfDeath(next.send("import"))).startsWith("time_limit");
    }
    ended.acquire();
    assertThat(names()).containsExactly("first");
    assertThat(skipped).isEmpty();
  }

  @EachManager
  void timeLimitInACallbackBeforeTheCommitRollsBack(Class<?> manager) {
    set("limit=1s");
    var jobs = launch(manager);
    Application.work =
        (what, job) -> {
          members.add(what);
          TransactionSynchronizationManager.registerSynchronization(
              new TransactionSynchronization() {
                @Override
                public void beforeCommit(boolean isReadOnly) {
                  awaitInterrupt();
                }
              });
        };
    assertThat(reasonOfDeath(jobs.send("late"))).startsWith("time_limit");
    assertThat(names()).isEmpty();
  }

  /** The empty name fails in JPA's flush, and the duplicate in the COMMIT statement. */
  @EachManager
  void rejectedCommitDropsItsFollowUpJobs(Class<?> manager) {
    launch(manager);
    var errors = new CopyOnWriteArrayList<Throwable>();
    Application.work =
        (what, job) -> {
          for (String member : List.of("ada", "", "ada")) {
            Runnable row =
                () -> {
                  job.send(next, "welcome " + member);
                  members.add(member);
                };
            errors.add(catchThrowable(() -> transaction(row)));
          }
        };
    run("import");
    assertThat(names()).containsExactly("ada");
    assertThat(errors).hasAtLeastOneElementOfType(TransactionSystemException.class);
    assertThat(next.details()).containsEntry("message_count", 1L);
  }

  @Test
  void commitAfterAnIgnoredInterruptGetsAWarning() throws Exception {
    launch(Jdbc.class);
    var began = new Semaphore(0);
    Application.work =
        (what, job) -> {
          began.release();
          awaitInterrupt();
          transaction(() -> members.add(what));
        };
    var job = queue.send("late");
    began.acquire();
    job.cancel();
    eventually(() -> assertThat(warnings.with("job.check()")).hasSize(1));
    assertThat(names()).containsExactly("late");
  }

  @Test
  void ownWorkerGetsTheRules() {
    launch(Jdbc.class);
    Handler<String, String> handler = Handler.of((what, job) -> transaction(this::catchSqlError));
    var checked = next.send("a");
    next.work(handler, o -> context.getBean(FastQueueTransactions.class).applyTo(o.untilEmpty()));
    assertThat(reasonOfDeath(checked)).contains("ON CONFLICT");
    var ofTheBean = next.send("b");
    context.getBean(FastQueue.class).textQueue(next.name()).work(handler, o -> o.untilEmpty());
    assertThat(reasonOfDeath(ofTheBean)).contains("ON CONFLICT");
  }

  @Test
  void entityWithALazyCollectionGetsAdvice() {
    launch(Jpa.class);
    transaction(() -> members.add("ada"));
    UUID id = jdbc.queryForObject("SELECT id FROM member", UUID.class);
    Callable<Member> load =
        () -> {
          try (var entities = context.getBean(EntityManagerFactory.class).createEntityManager()) {
            return entities.find(Member.class, id);
          }
        };
    Application.work = (what, job) -> job.step("load", Member.class, load);
    assertThat(reasonOfDeath(queue.send("a"))).contains("instead of an entity");
  }

  private void transaction(Runnable work) {
    new TransactionTemplate(context.getBean(PlatformTransactionManager.class))
        .executeWithoutResult(status -> work.run());
  }

  private void catchSqlError() {
    assertThatThrownBy(() -> jdbc.execute("SELECT 1 / 0")).isInstanceOf(DataAccessException.class);
  }

  private static void awaitInterrupt() {
    while (!Thread.currentThread().isInterrupted()) {
      LockSupport.park();
    }
  }

  private static List<String> names() {
    return jdbc.queryForList("SELECT name FROM member", String.class);
  }
}
