package com.github.fastqueue;

import static com.github.fastqueue.Support.PATIENCE;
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
        run(
            (text, job) -> {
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

  private void oldWait(Job job) {
    job.wait("old", DAY);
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
  void removedWaitIsLoggedAtTheNextCall() throws Exception {
    untilWaiting(
        deployAndStop(this::oldWait, refunding(job -> job.call("new", mails, "a"))), "new");
    assertEquals(List.of("charge"), events);
    assertEquals(1, warnings.with("has not read its stop at \"old\"").size());
  }

  @Test
  void waitBeforeTheTryBlockDoesNotSkipTheRefund() throws Exception {
    Consumer<Job> inserted = job -> job.wait("new", Duration.ZERO);
    assertRefunded(deployAndStop(this::oldWait, inserted.andThen(refunding(this::oldWait))));
    assertEquals(1, warnings.with("has not read its stop").size());
  }

  @Test
  void insertedWaitWithItsOwnCleanUpLeavesTheStop() throws Exception {
    Consumer<Job> inserted =
        job -> {
          try {
            job.wait("new", Duration.ZERO);
          } finally {
            job.step("audit", () -> {});
          }
        };
    assertRefunded(deployAndStop(this::oldWait, inserted.andThen(refunding(this::oldWait))));
  }

  @Test
  void stopStaysWhileTheReplayCanReachIt() throws Exception {
    Consumer<Job> old =
        refunding(
            job -> {
              job.step("pack", () -> {});
              job.waitFor("old", String.class, DAY);
            });
    Consumer<Job> inserted = job -> job.waitAny(List.of("new", "old"), String.class, DAY);
    var order = deployAndStop(old, inserted.andThen(old));
    untilWaiting(order, "new");
    order.signal("new", "");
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
  void unreadStopIsLogged() throws Exception {
    assertEquals("a", deployAndStop(this::oldWait, job -> {}).result(PATIENCE));
    assertEquals(1, warnings.with("has not read its stop").size());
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

  @Test
  void insertedWaitStillGetsItsSignal() throws Exception {
    Consumer<Job> inserted = job -> job.waitFor("new", String.class, DAY);
    var order = deployAndStop(this::oldWait, inserted.andThen(refunding(this::oldWait)));
    untilWaiting(order, "new");
    order.signal("new", "");
    assertRefunded(order);
  }
}
