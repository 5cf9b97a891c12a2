package com.github.fastqueue.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.github.fastqueue.Job;
import com.github.fastqueue.JobQueue;
import com.github.fastqueue.StepFailed;
import com.github.fastqueue.spring.FollowUpTest.Manager;
import com.github.fastqueue.spring.FollowUpTest.Sender;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;
import org.springframework.transaction.support.TransactionTemplate;

/** Transactions with sends in steps, timeouts of steps and restarts. */
class StepTransactionTest extends Fixture {
  private final JobQueue<String, String> next = create(name + "-next", 1);
  private volatile Manager manager;

  @Test
  void rollbackInsideAStepDropsItsJobs() {
    Consumer<Job> work =
        job ->
            job.step(
                "ask",
                () -> {
                  rollBack(() -> job.send(next, "dropped"));
                  commit(() -> job.send(next, "kept"));
                });
    assertThat(sentBy(work)).containsExactly("kept");
  }

  @Test
  void timeoutOfAStepPreventsItsCommit() {
    Consumer<Job> work =
        job -> {
          Runnable slow =
              () -> {
                job.send(next, "dropped");
                while (!job.cancelled()) {
                  LockSupport.parkNanos(1_000_000);
                }
              };
          assertThatThrownBy(() ->
                  job.step(
                      "slow",
                      () -> commit(slow),
                      o -> o.timeout(Duration.ofSeconds(1)).attempts(1)))
              .isInstanceOf(StepFailed.class)
              .hasMessageContaining("timeout:");
          commit(() -> job.send(next, "undo"));
        };
    assertThat(sentBy(work)).containsExactly("undo");
  }

  @Test
  void restartInsideATransactionIsRejected() {
    Consumer<Job> work = job -> commit(() -> job.restart(1));
    assertThatThrownBy(() -> sentBy(work))
        .hasMessageContaining("job.restart cannot begin: a transaction is open");
  }

  private List<String> sentBy(Consumer<Job> work) {
    var context = start(Manager.class, Sender.class);
    manager = context.getBean(Manager.class);
    context.getBean(Sender.class).work = work;
    run("0");
    var sent = new CopyOnWriteArrayList<String>();
    next.work((body, job) -> String.valueOf(sent.add(body)), o -> o.untilEmpty());
    return sent;
  }

  private void commit(Runnable work) {
    var template = new TransactionTemplate(manager);
    template.executeWithoutResult(status -> work.run());
  }

  private void rollBack(Runnable work) {
    Runnable failing =
        () -> {
          work.run();
          throw new IllegalStateException("deadlock");
        };
    assertThatThrownBy(() -> commit(failing)).hasMessage("deadlock");
  }
}
