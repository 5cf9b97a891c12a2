package com.github.fastqueue;

import static com.github.fastqueue.Support.PATIENCE;
import static com.github.fastqueue.Support.assertContains;
import static com.github.fastqueue.Support.deathOf;
import static com.github.fastqueue.Support.until;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.github.fastqueue.internal.util.Fields;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;

/** Nothing new begins until the replay has reached the job's newest record. */
class ChangedCodeTest extends WorkflowFixture {
  private volatile Handler<String, String> code;

  private void step(Job job, String name) {
    step(job, name, o -> {});
  }

  private String order(Job job, String charge) {
    step(job, charge, o -> o.onRollback(mails, "refund"));
    job.waitFor("packed", String.class, null);
    step(job, "ship", StepOptions::commit);
    return "shipped";
  }

  private JobHandle<String> waitingAt(String name) throws InterruptedException {
    jobs.update(s -> s.maxAttempts(1));
    var sent = run((data, job) -> code.handle(data, job));
    untilWaiting(sent, name);
    return sent;
  }

  @Test
  void renamedStepHoldsTheJobUntilTheCodeIsCorrected() throws InterruptedException {
    code = (data, job) -> order(job, "charge");
    var sent = waitingAt("packed");
    code =
        (data, job) -> {
          try {
            return order(job, "pay");
          } catch (RunEnded e) {
            throw new GiveUp("no handler can turn it into a rollback");
          }
        };
    sent.signal("packed", "");
    String reason = deathOf(sent);
    assertTrue(reason.startsWith("code_changed: step \"pay\" is new"), reason);
    assertContains(reason, "step \"charge\"", "job.has", "sort the items");
    code = (data, job) -> order(job, job.has("charge") ? "charge" : "pay");
    sent.retry();
    assertEquals("shipped", sent.result(PATIENCE));
    assertEquals(List.of("charge", "ship"), events);
  }

  @Test
  void stoppedJobWhoseSleepIsGoneDoesNotFinish() throws InterruptedException {
    code =
        (data, job) -> {
          job.wait("pause", DAY);
          return "late";
        };
    var sent = waitingAt("pause");
    code = (data, job) -> "shipped";
    sent.stop("withdrawn");
    assertContains(deathOf(sent), "code_changed: the handler has returned", "stop \"pause\"");
  }

  @Test
  void waitsCallsAndRestartsAreHeldToo() {
    List<Consumer<Job>> additions =
        List.of(
            job -> job.wait("new", DAY),
            job -> job.call("new", mails, "a"),
            job -> job.restart("b"));
    additions.stream()
        .map(added -> CompletableFuture.supplyAsync(() -> deploy(added), this::inThread))
        .toList()
        .forEach(run -> assertContains(run.join().error().orElseThrow().getMessage(), " is new"));
  }

  @Test
  void earlyReturnsAndEmptyCallsAreNotHeld() {
    assertEquals("done", deploy(job -> job.callMany("new", mails, List.of())).result());
    Handler<String, String> shortened =
        (data, job) -> job.has("old") ? "early" : job.step("old", String.class, () -> "old");
    assertEquals(Optional.empty(), TestRun.of(jobs, shortened).run("a").error());
  }

  /** Adds code before the step "old" as soon as a job has saved that step. */
  private TestRun.Result<String> deploy(Consumer<Job> added) {
    Handler<String, String> handler =
        (data, job) -> {
          if (job.has("old")) {
            added.accept(job);
          }
          step(job, "old");
          job.wait("end", DAY);
          return "done";
        };
    return TestRun.of(jobs, handler).run("a");
  }

  private void inThread(Runnable task) {
    new Thread(task).start();
  }

  @Test
  void patternsOfTheGuidesAreNeverHeld() {
    Handler<String, String> handler =
        (data, job) -> {
          for (int i = 0; i < 3; i++) {
            step(job, "check-" + i);
            job.wait("pause", DAY);
          }
          for (String subject : List.of("request", "reminder", "last")) {
            step(job, subject);
            try {
              job.waitAny(List.of("approve", "reject"), String.class, DAY);
            } catch (SignalTimeout e) {
              events.add("timeout");
            }
          }
          if (data.equals("first")) {
            return job.restart("second");
          }
          try {
            job.step("issue", throwing(new GiveUp("sold_out")));
          } catch (StepFailed e) {
            job.call("release", mails, "seat");
          }
          try {
            job.wait("cool-off", DAY);
          } catch (Stopped e) {
            step(job, "clean-up");
            job.wait("after", DAY);
            return "cleaned up";
          }
          return "not stopped";
        };
    var run = TestRun.of(jobs, handler).signal("reject", "").children("release", List.of(""));
    assertEquals("cleaned up", run.stopAt("cool-off", null).run("first").result());
    assertTrue(events.contains("timeout"));
  }

  @Test
  void earlySignalsRetriedStepsAndRedoneStepsAreNotNew() {
    var sent = jobs.send("a", Support::keep);
    sent.signal("approval", "early");
    var isBroken = new AtomicBoolean(true);
    worker.add(
        jobs,
        (data, job) -> {
          step(job, "price");
          String approval = job.waitFor("approval", String.class, null);
          step(job, "mail");
          job.step("book", isBroken.get() ? throwing(new GiveUp("no")) : () -> {});
          return approval;
        });
    worker.start();
    deathOf(sent);
    isBroken.set(false);
    sent.retry("price");
    assertEquals("early", sent.result(PATIENCE));
    assertEquals(List.of("price", "mail", "price"), events);
  }

  @Test
  void redoneWaitAndCallMayLeadElsewhere() {
    var isBroken = new AtomicBoolean(true);
    worker.add(mails, (data, job) -> isBroken.get() ? giveUp() : "booked");
    var sent =
        run((data, job) -> {
          try {
            job.waitFor("approval", String.class, Duration.ZERO);
            step(job, "approved");
            job.call("book", mails, "a");
          } catch (FlowFailure e) {
            step(job, "undo-" + e.name());
            return giveUp();
          }
          step(job, "ship");
          return "shipped";
        });
    deathOf(sent);
    sent.signal("approval", "late");
    sent.retry("approval");
    deathOf(sent);
    isBroken.set(false);
    sent.retry("book");
    assertEquals("shipped", sent.result(PATIENCE));
    assertEquals(List.of("undo-approval", "approved", "undo-book", "ship"), events);
  }

  private String giveUp() {
    throw new GiveUp("no");
  }

  @Test
  void stepThatIsRenamedBetweenItsTriesHoldsTheJob() {
    Handler<String, String> handler =
        (data, job) -> {
          String name = runs.incrementAndGet() == 1 ? "charge" : "pay";
          assertEquals(runs.get() > 1, job.has("charge"));
          job.step(
              name,
              () -> {
                events.add(name);
                throw new RetryAfter(Duration.ZERO);
              },
              o -> o.onRollback(mails, "refund"));
          return "done";
        };
    assertContains(deathOf(run(handler)), "code_changed: step \"pay\" is new", "\"charge\"");
    assertEquals(List.of("charge"), events);
  }

  @Test
  void pacedBranchGetsTimeWhileItPassesRecords() {
    Handler<String, String> handler =
        (data, job) -> {
          boolean isReplay = runs.incrementAndGet() > 1;
          var upload = new Thread(() -> step(job, "upload"));
          if (isReplay) {
            upload.start();
          }
          for (int page = 0; page < 8; page++) {
            Thread.sleep(isReplay ? 300 : 0);
            step(job, "page-" + page);
          }
          if (!isReplay) {
            throw new RetryAfter(Duration.ZERO);
          }
          upload.join();
          return "done";
        };
    assertEquals("done", run(handler).result(PATIENCE));
    assertEquals("upload", events.get(8));
    assertEquals(2, runs.get());
  }

  @Test
  void parallelBranchCanCatchUp() {
    Handler<String, String> handler =
        (data, job) -> {
          if (runs.incrementAndGet() == 1) {
            step(job, "fast");
            throw new RetryAfter(Duration.ZERO);
          }
          var slow = new Thread(() -> step(job, "slow"));
          slow.start();
          until("the new step waits", () -> slow.getState() == Thread.State.WAITING);
          events.add("reached");
          step(job, "fast");
          slow.join();
          return "done";
        };
    var sent = run(handler);
    assertEquals("done", sent.result(PATIENCE));
    assertEquals(List.of("fast", "reached", "slow"), events);
    assertEquals(2, runs.get());
  }

  @Test
  void deadLetterHandlerHasItsOwnSteps() throws InterruptedException {
    var dead = client.textQueue("dead").create();
    jobs.update(s -> s.deadLetterQueue("dead"));
    worker.add(dead, (data, job) -> job.step("tell", String.class, () -> "told"));
    var sent =
        run((data, job) -> {
          step(job, "work");
          throw new GiveUp("no");
        });
    until("it has run there", () -> Fields.of(dead.details()).number("finished") > 0);
    assertEquals("told", dead.job(sent.id()).result(PATIENCE));
  }

  private String approved(Job job, String approval) {
    job.waitFor(approval, String.class, DAY);
    return job.waitFor("packed", String.class, DAY);
  }

  @Test
  void renamedWaitHoldsAJobThatHasItsSignal() throws InterruptedException {
    code = (data, job) -> approved(job, "approval");
    var sent = waitingAt("approval");
    code = (data, job) -> approved(job, "review");
    sent.signal("approval", "");
    assertContains(deathOf(sent), "code_changed: wait \"review\" is new", "signal \"approval\"");
    code = (data, job) -> approved(job, "approval");
    sent.retry();
    untilWaiting(sent, "packed");
  }

  @Test
  void earlySignalCountsOnceItWasRead() throws InterruptedException {
    jobs.update(s -> s.maxAttempts(1));
    var sent = jobs.send("a", Support::keep);
    sent.signal("approval", "");
    Support.drain(jobs, (data, job) -> approved(job, "approval"));
    untilWaiting(sent, "packed");
    try (var check = new DeployCheck(events::add)) {
      assertTrue(check.passes(new Worker().add(jobs, (data, job) -> approved(job, "approval")), 9));
      assertFalse(check.passes(new Worker().add(jobs, (data, job) -> approved(job, "review")), 9));
    }
    assertContains(events.toString(), "code_changed: wait \"review\" is new");
  }

  @Test
  void codeCanSkipAWaitThatItNoLongerNeeds() throws InterruptedException {
    code = (data, job) -> job.waitFor("paid", String.class, DAY);
    var sent = waitingAt("paid");
    code = (data, job) -> job.step("ship", String.class, () -> "shipped");
    sent.signal("paid", "");
    assertEquals("shipped", sent.result(PATIENCE));
  }

  @Test
  void renamedStepWithACountedTryHoldsTheJob() {
    jobs.update(s -> s.maxAttempts(2));
    Job.Action pay =
        () -> {
          events.add("pay");
          throw new IllegalStateException("no response");
        };
    var sent =
        run((data, job) -> {
          events.add("has " + job.has("charge"));
          job.step(job.attempt() == 1 ? "charge" : "pay", pay, 2);
          return "";
        });
    assertContains(deathOf(sent), "code_changed: step \"pay\" is new", "step \"charge\"");
    assertEquals(List.of("has false", "pay", "has true"), events);
  }
}
