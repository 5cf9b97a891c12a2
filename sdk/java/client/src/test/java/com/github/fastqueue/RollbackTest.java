package com.github.fastqueue;

import static com.github.fastqueue.Support.PATIENCE;
import static com.github.fastqueue.Support.assertContains;
import static com.github.fastqueue.Support.assertFails;
import static com.github.fastqueue.Support.deathOf;
import static org.junit.jupiter.api.Assertions.assertDoesNotThrow;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.github.fastqueue.internal.run.Cancellation;
import com.github.fastqueue.internal.util.Threads;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.FutureTask;
import java.util.function.Consumer;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** An order is shipped, refunded, or dead with its refund held. The mails are the refunds. */
class RollbackTest extends WorkflowFixture {
  private volatile Consumer<Job> afterCharge;

  @BeforeEach
  void startWorker() {
    worker.add(jobs, this::checkout).start();
  }

  private String checkout(String order, Job job) {
    step(job, "charge", o -> o.onRollback(mails, "refund"));
    afterCharge.accept(job);
    return "done";
  }

  private void ship(Job job) {
    step(job, "ship", StepOptions::commit);
  }

  private JobHandle<String> order(Consumer<Job> rest) {
    afterCharge = rest;
    return jobs.send("a", Support::keep);
  }

  private TestRun<String, String> testRun() {
    return TestRun.of(jobs, this::checkout);
  }

  private void assertRefunded(JobHandle<?> order, String reason) {
    var failed =
        assertFails(
            FastQueueException.JobFailed.class,
            () -> order.result(PATIENCE),
            "rolled back",
            reason);
    assertTrue(failed.job().rolledBack());
    assertEquals(List.of("refund"), takeMails());
    assertFalse(events.contains("ship"));
  }

  private void assertRefunded(TestRun<String, String> run, String reason) {
    var result = run.run("a");
    assertTrue(result.rolledBack(), result::toString);
    assertContains(result.error().orElseThrow().getMessage(), reason);
    assertEquals(List.of("refund"), followUps(result));
    assertEquals(List.of(), result.heldCompensations());
    assertFalse(events.contains("ship"));
  }

  private void assertHeld(JobHandle<?> order, TestRun<String, String> run, String reason) {
    assertContains(deathOf(order), reason);
    assertEquals(JobStatus.State.DEAD, order.status().state());
    assertEquals(List.of(), takeMails());
    var result = run.run("a");
    assertContains(result.error().orElseThrow().getMessage(), reason);
    assertEquals("refund", result.heldCompensations().get(0).value());
  }

  @Test
  void commitDropsTheRefund() {
    assertEquals("done", order(this::ship).result(PATIENCE));
    assertEquals(List.of(), takeMails());
    var result = testRun().run("a");
    assertEquals("done", result.result());
    assertEquals(List.of(), result.heldCompensations());
    assertEquals(List.of("charge", "ship", "charge", "ship"), events);
  }

  @Test
  void stopAtAWaitRefundsWhateverTheHandlerDoes() throws Exception {
    var order =
        order(job -> {
          try {
            job.waitFor("approval", String.class, DAY, o -> o.stoppable(false));
          } finally {
            ship(job);
          }
        });
    untilWaiting(order, "approval");
    assertEquals(
        "compensations_held", assertThrows(FastQueueException.class, order::cancel).code());
    order.stop("withdrawn");
    assertRefunded(order, "withdrawn");
    assertRefunded(testRun().stopAt("approval", "withdrawn"), "withdrawn");
  }

  @Test
  void stopDuringARunLetsNoNewStepBegin() {
    assertRefunded(
        order(job -> {
          job.step("pack", () -> jobs.job(job.id()).stop("in a step"));
          step(job, "ship", o -> {});
        }),
        "in a step");
    assertRefunded(
        order(job -> {
          jobs.job(job.id()).stop("between steps");
          ship(job);
        }),
        "between steps");
    assertEquals(List.of(), warnings.with("job_stopped"));
    afterCharge = this::ship;
    assertRefunded(testRun().stopBefore("ship", "late"), "late");
    events.clear();
    assertInstanceOf(
        Stopped.class, testRun().stopBefore("charge", null).run("a").error().orElseThrow());
    assertEquals(List.of(), events);
  }

  @Test
  void rollbackWaitsForRunningSteps() {
    var order =
        order(job -> {
          assertDoesNotThrow(() -> BackgroundSteps.outlastRun(job, "slow", 0, () -> {}));
          job.step("pack", () -> jobs.job(job.id()).stop("withdrawn"));
        });
    assertRefunded(order, "withdrawn");
    assertTrue(order.status().steps().stream().anyMatch(entry -> entry.name().equals("slow")));
  }

  @Test
  void uncaughtFailuresRefund() {
    Map.<String, Consumer<Job>>of(
            "fraud",
                job -> {
                  throw new IllegalStateException("fraud", new GiveUp("fraud"));
                },
            "no signal", job -> job.waitFor("approval", String.class, Duration.ZERO),
            "sold_out", job -> job.step("pack", throwing(new GiveUp("sold_out"))),
            "refused", job -> job.step("ship", throwing(new GiveUp("refused")), o -> o.commit()))
        .forEach((reason, rest) -> {
          assertRefunded(order(rest), reason);
          assertRefunded(testRun(), reason);
        });
  }

  @Test
  @Tag("slow")
  void mistakesLeaveTheRefundHeld() {
    String large = "x".repeat(300_000);
    Map.<String, Consumer<Job>>of(
            "not_committed", job -> job.send(mails, "thanks"),
            "not_committed:", job -> job.restart("b"),
            "bug",
                job -> {
                  throw new IllegalStateException("bug");
                },
            "must not be null", job -> step(job, "ship", o -> o.onRollback(mails, null)),
            "size of its payload", job -> step(job, "ship", o -> o.onRollback(mails, large)),
            "takes no key",
                job -> step(job, "ship", o -> o.onRollback(mails, "a", s -> s.key("k"))),
            "1 MiB together", job -> List.of(1, 2, 3, 4).forEach(i -> job.send(mails, large)))
        .forEach((reason, rest) -> {
          var order = order(rest);
          assertHeld(order, testRun(), reason);
          order.stop("repair");
          assertRefunded(order, "repair");
        });
  }

  @Test
  void giveUpAfterATimeoutDoesNotRefund() {
    Job.Action late =
        () -> {
          try {
            Thread.sleep(DAY.toMillis());
          } catch (InterruptedException e) {
            throw new GiveUp(e);
          }
        };
    var order = order(job -> job.step("ship", late, o -> o.commit().timeout(Duration.ofMillis(1))));
    assertHeld(order, testRun(), "commit_unknown: ");
  }

  @Test
  void giveUpOfACancelledJobDoesNotRefund() {
    Consumer<Job> rest =
        job -> {
          Job.Action cutOff =
              () -> {
                job.run.cancellation.tell(Cancellation.TIME_LIMIT);
                throw new GiveUp("no answer");
              };
          job.step("ship", cutOff, StepOptions::commit);
        };
    assertHeld(order(rest), testRun(), "commit_unknown: ");
  }

  @Test
  void giveUpWithAnotherErrorDoesNotRefund() {
    var both = new GiveUp("first parcel refused");
    both.addSuppressed(new Exception("no answer for the second"));
    var order = order(job -> job.step("ship", throwing(both), StepOptions::commit));
    assertHeld(order, testRun(), "commit_unknown: ");
  }

  @Test
  void testRunTakesAnId() {
    assertEquals("b", TestRun.of(jobs, (text, job) -> job.turnId()).id("b").run("a").result());
  }

  @Test
  void failedCommitCannotBeCaught() {
    Consumer<Job> rest =
        job -> {
          try {
            job.step("ship", throwing(new Exception("no answer")), o -> o.commit().attempts(1));
          } catch (StepFailed | RunEnded e) {
            throw new GiveUp(e);
          }
        };
    var order = order(rest);
    assertHeld(order, testRun(), "commit_unknown: ");
    assertContains(deathOf(order), "no answer");
    assertTrue(order.forceStop("not shipped"));
    assertRefunded(order, "not shipped");

    var retried = order(rest);
    deathOf(retried);
    afterCharge = job -> step(job, "ship", o -> o.commit().attempts(1));
    retried.retry();
    assertEquals("done", retried.result(PATIENCE));
  }

  @Test
  void onlyACommitWithoutEffectAllowsAnother() {
    var order =
        order(job -> {
          try {
            job.step("express", throwing(new GiveUp("refused")), StepOptions::commit);
          } catch (StepFailed e) {
            ship(job);
          }
          step(job, "again", StepOptions::commit);
        });
    assertContains(deathOf(order), "invalid_step", "again");
    assertContains(testRun().run("a").error().orElseThrow().getMessage(), "invalid_step", "again");
    assertEquals(List.of("charge", "ship", "charge", "ship"), events);
  }

  @Test
  void callWithoutItemsCommits() {
    var order =
        order(job -> {
          job.callMany("parcels", mails, List.of(), ChildCallOptions::commit);
          job.wait("replay", Duration.ZERO);
        });
    assertEquals("done", order.result(PATIENCE));
    assertEquals("done", testRun().run("a").result());
  }

  @Test
  void failedChildRefundsUnlessItsCallCommits(FastQueue client) throws Exception {
    var parcels = client.textQueue("parcels").create();
    var lost = new GiveUp("lost");
    try (var carrier =
        new Worker()
            .add(
                parcels,
                (text, job) -> {
                  throw lost;
                })) {
      carrier.start();
      var order =
          order(job -> job.call("post", parcels, "a", o -> {}, c -> c.onRollback(mails, "recall")));
      assertTrue(endOf(order).rolledBack());
      assertEquals(List.of("recall", "refund"), takeMails().stream().sorted().toList());
      var run = testRun().children("post", List.of(lost));
      assertEquals(List.of("refund", "recall"), followUps(run.run("a")));

      order =
          order(job -> job.callEach("post", parcels, List.of(new Message<>("a")), c -> c.commit()));
      assertHeld(order, run, "commit_unknown");
      assertTrue(order.cancelWith(CancelOptions::force));
      assertEquals(List.of(), takeMails());
    }
  }

  @Test
  @Tag("slow")
  void stepDoesNotRunWithoutItsCompensation() {
    jobs.update(s -> s.maxAttempts(1));
    mails.delete();
    assertContains(deathOf(order(this::ship)), "queue_not_found", "onRollback", "mails");
    assertEquals(List.of(), events);
  }

  @Test
  void eachTurnHasItsOwnIdAndCommit() {
    var order =
        order(job -> {
          job.step(
              "ship", () -> job.send(mails, job.turnId().replace(job.id(), "ID")), o -> o.commit());
          if (!job.turnId().equals(job.id() + "-2")) {
            job.restart("next");
          }
        });
    order.result(PATIENCE);
    assertEquals(List.of("ID", "ID-1", "ID-2"), takeMails());
    assertEquals(List.of("ID", "ID-1", "ID-2"), followUps(testRun().run("a")));
  }

  @Test
  @Tag("slow")
  void endOfTheParentRefundsARetryingChild(FastQueue client) throws Exception {
    afterCharge = job -> job.step("pack", throwing(new RetryAfter(DAY, "down")));
    var trips = client.textQueue("trips").create();
    var trip = trips.send("a", Support::keep);
    Support.drain(trips, (text, job) -> job.call("book", jobs, text, Support::keep));
    var order = jobs.job(trip.status().steps().get(0).children().get(0));
    Support.until("the child has failed", () -> !order.status().errors().isEmpty());
    trip.cancel();
    assertRefunded(order, "");
  }

  /** The commit is asked for while the charge runs. */
  private String shipBesideCharge(String outcome, Job job) throws InterruptedException {
    Thread handler = Thread.currentThread();
    var began = new CountDownLatch(1);
    Job.Action charge =
        () -> {
          began.countDown();
          Support.until(
              "the commit waits",
              () -> job.run.usedFlow().isParallel && handler.getState() == Thread.State.WAITING);
          events.add(outcome);
          if (outcome.equals("declined")) {
            throw new GiveUp("declined");
          }
        };
    Runnable branch = () -> job.step("charge", charge, o -> o.onRollback(mails, "refund"));
    Threads.start("charge", new FutureTask<Void>(branch, null));
    began.await();
    step(job, "ship", StepOptions::commit);
    return "shipped";
  }

  @Test
  void commitWaitsForTheStepsThatCanBeUndone() throws InterruptedException {
    var orders = client.textQueue("orders").create();
    var sent = orders.sendMany(List.of("paid", "declined"), Support::keep);
    Support.drain(orders, this::shipBesideCharge);
    assertEquals("shipped", sent.get(0).result(PATIENCE));
    assertEquals(List.of("paid", "ship", "declined"), events);
    assertEquals(
        "rollback", endOf(sent.get(1)).steps().stream().reduce((a, b) -> b).orElseThrow().kind());
  }
}
