package com.github.fastqueue;

import static com.github.fastqueue.Support.assertContains;
import static com.github.fastqueue.Support.deathOf;
import static org.junit.jupiter.api.Assertions.assertEquals;

import java.time.Duration;
import java.util.List;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;

/** A job is stopped under one handler, and continues under another. */
class StopAfterDeployTest extends WorkflowFixture {
  private volatile Consumer<Job> code;

  private JobHandle<String> deployAndStop(Consumer<Job> before, Consumer<Job> after)
      throws Exception {
    code = before;
    var order =
        run((text, job) -> {
          step(job, "charge", o -> {});
          code.accept(job);
          step(job, "ship", o -> {});
          return text;
        });
    untilWaiting(order, "old");
    code = after;
    order.stop("withdrawn");
    return order;
  }

  private Consumer<Job> refunding(Consumer<Job> wait) {
    return job -> {
      try {
        wait.accept(job);
      } catch (Stopped e) {
        job.wait("replay", Duration.ZERO);
        step(job, "refund", o -> {});
        throw e;
      }
    };
  }

  private void assertRefunded(JobHandle<?> order) throws Exception {
    assertEquals(JobStatus.State.CANCELLED, endOf(order).state());
    assertEquals(List.of("charge", "refund"), events);
  }

  @Test
  void insertedWaitHoldsTheJobAndLeavesItsStop() throws Exception {
    jobs.update(s -> s.maxAttempts(1));
    Consumer<Job> old =
        refunding(job -> {
          job.step("pack", () -> {});
          job.waitFor("old", String.class, DAY);
        });
    Consumer<Job> inserted = job -> job.waitAny(List.of("new", "old"), String.class, DAY);
    var order = deployAndStop(old, inserted.andThen(old));
    assertContains(deathOf(order), "code_changed: wait \"new\" is new", "stop \"old\"");
    assertEquals(List.of("charge"), events);
    code = old;
    order.retry();
    assertRefunded(order);
  }

  @Test
  void waitWithAnotherFirstNameIsTheSameWait() throws Exception {
    var order =
        deployAndStop(
            job -> job.waitFor("old", String.class, DAY),
            job -> job.waitAny(List.of("new", "old"), String.class, DAY));
    assertEquals(JobStatus.State.CANCELLED, endOf(order).state());
  }

  @Test
  void signalDuringTheCleanUpDoesNotShip() throws Exception {
    var order =
        deployAndStop(
            job -> job.waitFor("old", String.class, DAY),
            job -> {
              try {
                job.waitAny(List.of("approval", "old"), String.class, DAY);
              } catch (Stopped e) {
                step(job, "refund", o -> {});
                job.step("approve", () -> jobs.job(job.id()).signal("approval", "late"));
                job.wait("replay", Duration.ZERO);
                throw e;
              }
            });
    assertRefunded(order);
  }
}
