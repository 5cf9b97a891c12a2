package com.github.fastqueue;

import static com.github.fastqueue.Support.PATIENCE;
import static com.github.fastqueue.Support.assertContains;
import static com.github.fastqueue.Support.deathOf;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.github.fastqueue.internal.http.Request;
import com.github.fastqueue.internal.util.Fields;
import com.github.fastqueue.internal.util.Threads;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;

/**
 * A step that comes early is held for as long as unchanged code can need, and no renamed one runs.
 */
class HeldStepTest extends WorkflowFixture {
  /** Longer than the two seconds that each replay gets. */
  private static final long SLOW_MILLIS = 3000;

  private volatile String charge = "charge";

  private void step(Job job, String name) {
    step(job, name, o -> {});
  }

  private static Future<?> branch(Runnable work) {
    var task = new FutureTask<>(work, null);
    Threads.start("branch", task);
    return task;
  }

  /** Returns false if it has cancelled the branch. */
  private static boolean endsWithin(long millis, Future<?> branch) throws Exception {
    try {
      branch.get(millis, TimeUnit.MILLISECONDS);
      return true;
    } catch (TimeoutException e) {
      return !branch.cancel(true);
    }
  }

  private Fields peek(JobHandle<?> job) {
    var body = Map.of("Action", "PeekMessage", "MessageId", job.id());
    var request = new Request("POST", jobs.ref.path(), body, Request.Effect.NONE, "Messages");
    return client.api.call(request).list("Messages").get(0);
  }

  private boolean passesCheck(Handler<String, String> handler) {
    try (var check = new DeployCheck(line -> {})) {
      return check.passes(new Worker().add(jobs, handler), 1);
    }
  }

  @Test
  void cancelledStepWithASavedFallbackIsNotHeld() throws Exception {
    var hasFallback = new CountDownLatch(1);
    Job.Action live =
        () -> {
          events.add("live");
          try {
            Thread.sleep(DAY.toMillis());
          } catch (InterruptedException e) {
            hasFallback.await();
            throw new RetryAfter(Duration.ZERO); // the next run is a first attempt, too
          }
        };
    Handler<String, String> quote =
        (data, job) -> {
          if (!endsWithin(SLOW_MILLIS, branch(() -> job.step("live", live)))) {
            step(job, "fallback");
            hasFallback.countDown();
          }
          return job.waitFor("night", String.class, null);
        };
    var sent = run(quote);
    untilWaiting(sent, "night");
    assertTrue(passesCheck(quote));
    sent.signal("night", "done");
    assertEquals("done", sent.result(PATIENCE));
    assertEquals(List.of(), sent.status().errors());
    assertEquals(List.of("live", "fallback"), events);
  }

  @Test
  void cancelledStepIsNotNewWhenNobodyCancelsItAgain() {
    var hasBegun = new CountDownLatch(1);
    var hasFallback = new CountDownLatch(1);
    Job.Action hangs =
        () -> {
          hasBegun.countDown();
          try {
            Thread.sleep(DAY.toMillis());
          } finally {
            hasFallback.await();
          }
        };
    var sent =
        run((data, job) -> {
          if (job.has("fallback")) {
            step(job, "live");
            return "live";
          }
          Future<?> live = branch(() -> job.step("live", hangs));
          hasBegun.await();
          live.cancel(true);
          step(job, "fallback");
          hasFallback.countDown();
          return "fallback";
        });
    assertEquals("live", sent.result(PATIENCE));
    assertEquals(List.of("fallback", "live"), events);
    assertFalse(sent.status().errors().toString().contains("code_changed"));
  }

  /** The first run leaves the step "flaky" unsaved, so the replay gets to it before "slow". */
  private String slowBranch(String data, Job job) throws Exception {
    boolean isReplay = job.has("slow");
    Future<?> flaky = branch(isReplay ? () -> step(job, "flaky") : () -> {});
    Thread.sleep(SLOW_MILLIS);
    step(job, "slow");
    flaky.get();
    job.wait("replay", Duration.ZERO);
    return "done";
  }

  @Test
  void branchThatPausesOutsideAStepIsNotHeld() {
    var sent = run(this::slowBranch);
    assertEquals("done", sent.result(PATIENCE));
    assertEquals(List.of(), sent.status().errors());
    assertEquals(List.of("slow", "flaky"), events);
  }

  @Test
  void runWithoutANodeWaitsAsLong() {
    assertEquals("done", TestRun.of(jobs, this::slowBranch).run("a").result());
    assertEquals(List.of("slow", "flaky"), events);
  }

  @Test
  void runWithoutANodeKnowsTheTimeOfACall() {
    Handler<String, String> handler =
        (data, job) -> {
          Future<?> late = branch(job.has("mail") ? () -> step(job, "late") : () -> {});
          Thread.sleep(job.has("late") ? 0 : SLOW_MILLIS);
          String answer = job.call("mail", mails, "a");
          late.get();
          return answer;
        };
    var run = TestRun.of(jobs, handler).children("mail", List.of("sent"));
    assertEquals("sent", run.run("a").result());
    assertEquals(List.of("late"), events);
  }

  @Test
  void recordsWithoutATimeGetMoreOfItInEachAttempt() {
    var sent =
        run((data, job) -> {
          if (job.has("slow")) {
            return slowBranch(data, job);
          }
          step(job, "slow");
          throw new RetryAfter(Duration.ZERO);
        });
    assertEquals("done", sent.result(PATIENCE));
    assertEquals(1, sent.status().errors().size());
    assertContains(sent.status().errors().toString(), "code_changed");
    assertEquals(List.of("slow", "flaky"), events);
  }

  @Test
  void recordsHaveTheTimeAtWhichTheHandlerAskedForThem() throws Exception {
    worker.add(mails, (data, job) -> data);
    var sent =
        run((data, job) -> {
          job.step("first", () -> Thread.sleep(1000));
          step(job, "charge", o -> o.onRollback(mails, "refund"));
          job.call("mail", mails, "a");
          return job.waitFor("end", String.class, null);
        });
    untilWaiting(sent, "end");
    List<String> timed =
        peek(sent).list("Steps").stream()
            .filter(record -> record.number("ReplayMs") >= 1000)
            .map(record -> record.text("Kind") + " " + record.text("Name"))
            .toList();
    assertEquals(List.of("compensation charge", "step charge", "call mail"), timed);
  }

  /** Runs the charge in a branch, and renames it while the job waits. */
  private JobHandle<String> renamed(Handler<Future<?>, String> join, Consumer<WorkOptions> options)
      throws InterruptedException {
    jobs.update(s -> s.maxAttempts(1));
    Handler<String, String> order =
        (data, job) -> {
          step(job, "reserve");
          Future<?> paid = branch(() -> step(job, charge, o -> o.onRollback(mails, "refund")));
          if (charge.equals("pay")) {
            return join.handle(paid, job);
          }
          paid.get();
          return job.waitFor("packed", String.class, null);
        };
    worker.add(jobs, order, options).start();
    var sent = jobs.send("a", Support::keep);
    untilWaiting(sent, "packed");
    charge = "pay";
    sent.signal("packed", "");
    return sent;
  }

  private void assertHeld(JobHandle<?> sent) {
    assertContains(deathOf(sent), "code_changed: step \"pay\" is new", "\"charge\"", "sort");
    assertFalse(sent.status().rolledBack());
    assertEquals(List.of("reserve", "charge"), events);
  }

  @Test
  void renamedStepInABranchNeverRuns() throws InterruptedException {
    assertHeld(renamed((paid, job) -> String.valueOf(paid.get()), o -> {}));
  }

  @Test
  void timeoutAroundARenamedStepDoesNotFinishTheJob() throws InterruptedException {
    assertHeld(renamed((paid, job) -> endsWithin(1000, paid) ? "paid" : "unpaid", o -> {}));
  }

  @Test
  void timeoutAroundARenamedStepDoesNotRollBack() throws InterruptedException {
    Handler<Future<?>, String> givesUp =
        (paid, job) -> {
          throw new GiveUp("paid: " + endsWithin(1000, paid));
        };
    assertHeld(renamed(givesUp, o -> {}));
  }

  @Test
  void timeLimitEndsTheHoldAndNamesIt() throws InterruptedException {
    var sent =
        renamed(
            (paid, job) -> String.valueOf(paid.get()), o -> o.timeLimit(Duration.ofMillis(1500)));
    assertHeld(sent);
    assertContains(deathOf(sent), "time_limit:");
  }
}
