package com.github.fastqueue.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.springframework.transaction.TransactionDefinition.PROPAGATION_NESTED;
import static org.springframework.transaction.TransactionDefinition.PROPAGATION_NOT_SUPPORTED;
import static org.springframework.transaction.TransactionDefinition.PROPAGATION_REQUIRED;
import static org.springframework.transaction.TransactionDefinition.PROPAGATION_REQUIRES_NEW;

import com.github.fastqueue.Job;
import com.github.fastqueue.JobQueue;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;
import org.springframework.transaction.SavepointManager;
import org.springframework.transaction.TransactionSystemException;
import org.springframework.transaction.support.DefaultTransactionStatus;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.transaction.support.TransactionTemplate;

/** A rollback drops the follow-up jobs of its transaction, and no others. */
class FollowUpTest extends Fixture {
  private final JobQueue<String, String> next = create(name + "-next", 1);
  private final Manager manager = new Manager();

  /** Supports all kinds of propagation. */
  static class Manager extends TransactionTest.Manager implements SavepointManager {
    boolean losesConnection;

    @Override
    protected Object doGetTransaction() {
      setNestedTransactionAllowed(true);
      return this;
    }

    @Override
    protected boolean isExistingTransaction(Object transaction) {
      return TransactionSynchronizationManager.isActualTransactionActive();
    }

    @Override
    protected void doCommit(DefaultTransactionStatus status) {
      if (losesConnection) {
        throw new TransactionSystemException("no response");
      }
    }

    @Override
    protected void doSetRollbackOnly(DefaultTransactionStatus status) {}

    @Override
    protected Object doSuspend(Object transaction) {
      return transaction;
    }

    @Override
    protected void doResume(Object transaction, Object suspended) {}

    @Override
    public Object createSavepoint() {
      return new Object();
    }

    @Override
    public void rollbackToSavepoint(Object savepoint) {}

    @Override
    public void releaseSavepoint(Object savepoint) {}
  }

  static class Sender {
    volatile Consumer<Job> work;

    @FastQueueListener(queue = "${q}")
    void run(Job job) {
      work.accept(job);
    }
  }

  @Test
  void rollbackDropsOnlyItsOwnJobs() {
    Consumer<Job> work =
        job -> {
          job.send(next, "before");
          rollBack(
              PROPAGATION_REQUIRED,
              () -> {
                job.send(next, "dropped");
                commit(PROPAGATION_REQUIRED, () -> job.send(next, "joined"));
                commit(PROPAGATION_NESTED, () -> job.send(next, "nested"));
                commit(PROPAGATION_REQUIRES_NEW, () -> job.send(next, "own"));
                rollBack(PROPAGATION_NOT_SUPPORTED, () -> job.send(next, "outside"));
                CompletableFuture.runAsync(() -> job.send(next, "thread")).join();
              });
        };
    assertThat(sentBy(work)).containsExactly("before", "own", "outside", "thread");
  }

  @Test
  void savepointKeepsEarlierJobs() {
    Consumer<Job> work =
        job -> {
          job.send(next, "before");
          rollBack(PROPAGATION_NESTED, () -> job.send(next, "dropped"));
          commit(PROPAGATION_NESTED, () -> job.send(next, "after"));
        };
    assertThat(sentBy(job -> commit(PROPAGATION_REQUIRED, () -> work.accept(job))))
        .containsExactly("before", "after");
  }

  @Test
  void droppedJobsDoNotCountTowardsTheLimit() {
    Consumer<Job> work =
        job -> {
          rollBack(PROPAGATION_REQUIRED, () -> job.send(next, "x".repeat(600_000)));
          rollBack(PROPAGATION_REQUIRED, () -> job.send(next, "x".repeat(600_000)));
        };
    assertThat(sentBy(work)).isEmpty();
  }

  @Test
  void commitWithAnUnknownOutcomeKeepsItsJobs() {
    manager.losesConnection = true;
    Consumer<Job> work =
        job ->
            assertThatThrownBy(() -> commit(PROPAGATION_REQUIRED, () -> job.send(next, "kept")))
                .hasMessage("no response");
    assertThat(sentBy(work)).containsExactly("kept");
  }

  private List<String> sentBy(Consumer<Job> work) {
    start(Sender.class).getBean(Sender.class).work = work;
    run("0");
    var sent = new CopyOnWriteArrayList<String>();
    next.work((body, job) -> String.valueOf(sent.add(body)), o -> o.untilEmpty());
    return sent;
  }

  private void commit(int propagation, Runnable work) {
    var template = new TransactionTemplate(manager);
    template.setPropagationBehavior(propagation);
    template.executeWithoutResult(status -> work.run());
  }

  private void rollBack(int propagation, Runnable work) {
    Runnable failing =
        () -> {
          work.run();
          throw new IllegalStateException("deadlock");
        };
    assertThatThrownBy(() -> commit(propagation, failing)).hasMessage("deadlock");
  }
}
