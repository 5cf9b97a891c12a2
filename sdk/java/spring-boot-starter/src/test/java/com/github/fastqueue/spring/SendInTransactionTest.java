package com.github.fastqueue.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowable;

import com.github.fastqueue.CustomerSchedule;
import com.github.fastqueue.FastQueue;
import com.github.fastqueue.FastQueueException;
import com.github.fastqueue.GiveUp;
import com.github.fastqueue.InTransactionException;
import com.github.fastqueue.JobQueue;
import com.github.fastqueue.spring.FollowUpTest.Manager;
import java.io.IOException;
import java.time.ZoneOffset;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.transaction.annotation.Propagation;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.transaction.event.TransactionalEventListener;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/** No send overtakes its transaction, unless the program says so. */
class SendInTransactionTest extends Fixture {
  static class Service {
    @Transactional
    void write(Runnable work) {
      work.run();
    }

    @Transactional(propagation = Propagation.REQUIRES_NEW)
    void writeAlone(Runnable work) {
      work.run();
    }

    @Transactional(propagation = Propagation.NESTED)
    void writeNested(Runnable work) {
      work.run();
    }

    @Transactional(readOnly = true)
    void read(Runnable work) {
      work.run();
    }
  }

  private ConfigurableApplicationContext context;
  private Service service;
  private JobQueue<String, String> jobs;

  @BeforeEach
  void startApplication() {
    context = start(TransactionTest.Subclasses.class, Manager.class, Service.class);
    service = context.getBean(Service.class);
    jobs = context.getBean(FastQueue.class).textQueue(name);
  }

  @Test
  void earlyCallsAreRefused() {
    List<Runnable> calls =
        List.of(
            () -> jobs.send("a"),
            () -> jobs.sendMany(List.of("a")),
            () -> jobs.jobByKey("k").signal("paid", 1),
            () -> jobs.jobByKey("k").stop(null),
            () -> jobs.jobByKey("k").stopBeforeCommit(null),
            () -> jobs.jobByKey("k").forceStop(null),
            () -> jobs.jobByKey("k").cancel(),
            () -> jobs.scheduleFor("ada", "@yearly", ZoneOffset.UTC, "a"),
            () -> jobs.unscheduleFor("ada"),
            () -> context.getBean(FastQueue.class).erase("c17"));
    for (Runnable call : calls) {
      assertThatThrownBy(() -> service.write(call))
          .isInstanceOf(InTransactionException.class)
          .hasMessageContainingAll("sendOnCommit", "FastQueueOutbox", "FastQueue.immediately");
    }
    Manager manager = context.getBean(Manager.class);
    var byHand = manager.getTransaction(null);
    try {
      assertThatThrownBy(() -> jobs.send("a")).isInstanceOf(InTransactionException.class);
    } finally {
      manager.rollback(byHand);
    }
    assertThat(taken()).isEmpty();
  }

  static class OwnClient {
    @Bean
    FastQueue client() {
      return FastQueue.create(o -> o.url(NODE.url()).apiKey(NODE.apiKey()));
    }
  }

  @Test
  void ownClientBeanHasTheSameRule() {
    var own = start(OwnClient.class).getBean(FastQueue.class).textQueue(name);
    assertThatThrownBy(() -> service.write(() -> own.send("a")))
        .isInstanceOf(InTransactionException.class);
  }

  record SignedUp(String user) {}

  static class Subscriptions {
    @Autowired FastQueue client;

    @Value("${q}")
    String queue;

    @TransactionalEventListener
    void subscribe(SignedUp event) {
      client.textQueue(queue).scheduleFor(event.user(), "@yearly", ZoneOffset.UTC, "digest");
    }
  }

  @Test
  void eventListenerSchedulesOnlyAfterACommit() {
    queue.update(s -> s.maxSchedules(5));
    context =
        start(TransactionTest.Subclasses.class, Manager.class, Service.class, Subscriptions.class);
    service = context.getBean(Service.class);
    service.write(() -> context.publishEvent(new SignedUp("committed")));
    rollBack(() -> context.publishEvent(new SignedUp("rolled back")));
    assertThat(queue.schedules().map(CustomerSchedule::id)).containsExactly("committed");
  }

  @Test
  void correctSendsPass() {
    afterCommit(() -> jobs.send("after the commit"));
    afterCommit(() -> service.write(() -> jobs.sendOnCommit("in an ended transaction")));
    service.write(() -> jobs.entry("for the outbox", o -> {}));
    service.read(() -> jobs.send("without writes"));
    rollBack(() -> FastQueue.immediately(() -> jobs.send("on purpose")));
    assertThat(taken()).hasSize(6);
  }

  @Test
  void newTransactionAfterACommitCountsAgain() {
    var refusals = new CopyOnWriteArrayList<Throwable>();
    afterCommit(() ->
        service.writeAlone(() -> {
          refusals.add(catchThrowable(() -> jobs.send("early")));
          jobs.sendOnCommit("late");
        }));
    assertThat(refusals).hasSize(2).hasOnlyElementsOfType(InTransactionException.class);
    assertThat(taken()).containsExactly("late", "late");
  }

  @Test
  void sendOnCommitFollowsItsTransaction() {
    rollBack(() -> jobs.sendOnCommit("rolled back"));
    service.write(() -> {
      jobs.sendOnCommit("first");
      assertThatThrownBy(() -> service.writeNested(failing(() -> jobs.sendOnCommit("nested"))))
          .hasMessage("undo");
      jobs.sendOnCommit("second");
      assertThatThrownBy(() -> jobs.sendOnCommit("bad", o -> o.priority(99)))
          .isInstanceOf(FastQueueException.Invalid.class);
      assertThat(queue.details()).containsEntry("message_count", 0L);
    });
    jobs.sendOnCommit("without a transaction");
    assertThat(taken()).containsExactly("first", "second", "without a transaction");
    assertThatThrownBy(() -> queue.sendOnCommit("a")).hasMessageContaining("bean of Spring");
  }

  @Test
  void committedJobsOutlastAnOutageInTheirOrder() throws IOException {
    try (var gateway = new Gateway(NODE.url());
        var warnings = new Warnings()) {
      set("fastqueue.url=" + gateway.url(), "fastqueue.retry-timeout=0");
      startApplication();
      List.of("secret", "b", "c").forEach(text -> service.write(() -> jobs.sendOnCommit(text)));
      assertThat(warnings.with("sendOnCommit waits"))
          .isNotEmpty()
          .noneMatch(line -> line.contains("secret"));
      gateway.open();
      eventually(() -> assertThat(queue.details()).containsEntry("message_count", 3L));
      assertThat(taken()).containsExactly("secret", "b", "c");
    }
  }

  @Test
  void fullLineFailsBeforeTheCommitAndTheShutdownWaitsForIt() {
    set("fastqueue.retry-timeout=60");
    startApplication();
    var late = context.getBean(FastQueue.class).textQueue(name + "-late");
    String large = "x".repeat(1 << 20);
    for (int i = 0; i < 32; i++) {
      service.write(() -> late.sendOnCommit(large));
    }
    assertThatThrownBy(() -> service.write(() -> late.sendOnCommit("a")))
        .hasMessageContaining("32 jobs of sendOnCommit still wait");
    var created = create(late.name(), 1);
    context.close();
    assertThat(created.details()).containsEntry("message_count", 32L);
  }

  @Test
  void refusalInAJobKeepsItsCompensations() {
    var refunds = create(name + "-refunds", 1);
    queue.update(s -> s.maxAttempts(5));
    var sent = jobs.sendMany(List.of("in a step", "in the handler"));
    jobs.work(
        (where, job) -> {
          job.step("charge", () -> {}, o -> o.onRollback(refunds, "refund"));
          Runnable save = () -> service.write(() -> jobs.send("early"));
          try {
            if (where.equals("in a step")) {
              job.step("save", save::run, 1);
            }
            save.run();
          } catch (RuntimeException e) {
            throw new GiveUp(e);
          }
          return "";
        },
        o -> o.untilEmpty());
    for (var job : sent) {
      assertThat(reasonOfDeath(job)).contains("send_in_transaction:");
      assertThat(job.status().errors()).hasSize(1);
    }
    assertThat(refunds.details()).containsEntry("message_count", 0L);
  }

  @Test
  void eachWorkerOfTheBeanRefusesAStepInATransaction() {
    var sent = jobs.send("a");
    jobs.work(
        (text, job) -> {
          service.write(() -> job.step("save", () -> {}));
          return "";
        },
        o -> o.untilEmpty());
    assertThat(reasonOfDeath(sent)).startsWith("invalid_step:").contains("a transaction is open");
  }

  /** Runs some work in both callbacks. The second one is that of a transactional event listener. */
  private void afterCommit(Runnable work) {
    var callbacks =
        new TransactionSynchronization() {
          @Override
          public void afterCommit() {
            work.run();
          }

          @Override
          public void afterCompletion(int status) {
            work.run();
          }
        };
    service.write(() -> TransactionSynchronizationManager.registerSynchronization(callbacks));
  }

  private void rollBack(Runnable work) {
    assertThatThrownBy(() -> service.write(failing(work))).hasMessage("undo");
  }

  private static Runnable failing(Runnable work) {
    return () -> {
      work.run();
      throw new IllegalStateException("undo");
    };
  }

  private List<String> taken() {
    var texts = new CopyOnWriteArrayList<String>();
    queue.work((text, job) -> String.valueOf(texts.add(text)), o -> o.untilEmpty());
    return texts;
  }
}
