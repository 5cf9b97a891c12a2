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
  void stopOfARemovedWaitEndsTheNextOne() throws Exception {
    assertRefunded(deployAndStop(this::oldWait, refunding(job -> job.wait("new", DAY))));
    assertEquals(1, warnings.with("throws the stop instead").size());
  }

  @Test
  void stopOfARenamedCallSendsNoChildren() throws Exception {
    assertRefunded(
        deployAndStop(
            job -> job.call("old", mails, "a"), refunding(job -> job.call("new", mails, ""))));
    assertEquals(List.of(), takeMails());
  }

  @Test
  void waitBeforeTheTryBlockDoesNotSkipTheRefund() throws Exception {
    Consumer<Job> inserted = job -> job.wait("new", Duration.ZERO);
    assertRefunded(deployAndStop(this::oldWait, inserted.andThen(refunding(this::oldWait))));
    assertEquals(1, warnings.with("no clean-up").size());
  }

  @Test
  void stopStaysWhileTheReplayCanReachIt() throws Exception {
    Consumer<Job> old =
        refunding(
            job -> {
              job.step("pack", () -> {});
              oldWait(job);
            });
    assertRefunded(
        deployAndStop(old, refunding(job -> job.wait("new", Duration.ZERO)).andThen(old)));
    assertEquals(List.of(), warnings.with("throws the stop instead"));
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
            this::oldWait,
            job -> {
              try {
                job.waitFor("approval", String.class, DAY);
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
