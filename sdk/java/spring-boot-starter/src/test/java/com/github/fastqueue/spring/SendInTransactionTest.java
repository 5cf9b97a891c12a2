package com.github.fastqueue.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.github.fastqueue.FastQueue;
import com.github.fastqueue.JobQueue;
import com.github.fastqueue.spring.TransactionTest.Manager;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.transaction.support.TransactionTemplate;

/** Sends that overtake their transaction are reported, and correct ones are not. */
class SendInTransactionTest extends Fixture {
  static class Service {
    @Transactional
    void write(Runnable work) {
      work.run();
    }

    @Transactional(readOnly = true)
    void read(Runnable work) {
      work.run();
    }
  }

  private Service service;
  private Manager manager;
  private JobQueue<String, String> jobs;

  @BeforeEach
  void startStrictly() {
    System.setProperty("fastqueue.strict", "1");
    var context = start(TransactionTest.Subclasses.class, Manager.class, Service.class);
    service = context.getBean(Service.class);
    manager = context.getBean(Manager.class);
    jobs = context.getBean(FastQueue.class).textQueue(name);
  }

  @AfterEach
  void endStrictMode() {
    System.clearProperty("fastqueue.strict");
  }

  @Test
  void earlySendFailsOrWarns() {
    List<Runnable> sends =
        List.of(
            () -> jobs.send("a"),
            () -> jobs.sendMany(List.of("a")),
            () -> jobs.jobByKey("k").signal("paid", 1));
    for (Runnable send : sends) {
      assertThatThrownBy(() -> service.write(send)).hasMessageContaining("[send_in_transaction");
    }
    endStrictMode();
    try (var warnings = new Warnings()) {
      new TransactionTemplate(manager)
          .executeWithoutResult(status -> List.of("a", "b").forEach(jobs::send));
      assertThat(warnings.with("[send_in_transaction")).hasSize(1);
    }
    assertThat(queue.details()).containsEntry("message_count", 2L);
  }

  private List<Runnable> stopsAndCancels() {
    return List.of(
        () -> jobs.jobByKey("k").stop(null),
        () -> jobs.jobByKey("k").stopBeforeCommit(null),
        () -> jobs.jobByKey("k").forceStop(null),
        () -> jobs.jobByKey("k").cancel());
  }

  @Test
  void earlyStopOrCancelFailsInStrictMode() {
    startStrictly();
    for (Runnable call : stopsAndCancels()) {
      assertThatThrownBy(() -> service.write(call)).hasMessageContaining("[send_in_transaction");
    }
  }

  @Test
  void correctSendsPass() {
    var callbacks =
        new TransactionSynchronization() {
          @Override
          public void afterCommit() {
            jobs.send("after the commit");
          }

          @Override
          public void afterCompletion(int status) {
            jobs.send("as in a @TransactionalEventListener");
          }
        };
    service.write(() -> TransactionSynchronizationManager.registerSynchronization(callbacks));
    service.write(() -> jobs.entry("for the outbox", o -> {}));
    service.read(() -> jobs.send("without writes"));
    var transaction = manager.getTransaction(null);
    try {
      jobs.send("as in a @Transactional test");
    } finally {
      manager.rollback(transaction);
    }
    assertThat(queue.details()).containsEntry("message_count", 4L);
  }

  @Test
  void workerWithoutTheRulesBeginsNoTransaction() {
    var sent = jobs.send("a");
    jobs.work(
        (text, job) -> {
          service.write(() -> job.step("save", () -> {}));
          return "";
        },
        o -> o.untilEmpty());
    assertThat(reasonOfDeath(sent)).contains("[worker_transactions");
    assertThat(manager.ends).isEmpty();
  }
}
