package com.github.fastqueue;

import static com.github.fastqueue.Support.PATIENCE;
import static com.github.fastqueue.Support.assertContains;
import static com.github.fastqueue.Support.until;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

/** Stops and restarts, with a node and in a test run. */
class StopAndRestartTest extends WorkflowFixture {

  @Test
  void caughtStopLetsLaterStepsAndWaitsWork() throws Exception {
    Handler<String, String> handler =
        (text, job) -> {
          job.waitFor("first", String.class, DAY, o -> o.stoppable(false));
          try {
            return job.call("ship", mails, text);
          } catch (Stopped e) {
            job.wait("nap", Duration.ZERO);
            return job.step("refund", String.class, () -> e.name() + " " + e.reason());
          }
        };
    assertEquals(
        "ship 17",
        TestRun.of(jobs, handler).signal("first", "").stopAt("first", "17").run("a").result());
    var sent = run(handler);
    untilWaiting(sent, "first");
    assertTrue(sent.stop("17"));
    sent.signal("first", "");
    assertEquals("ship 17", sent.result(PATIENCE));
    assertEquals(List.of(), takeMails());
    assertFalse(sent.stop(null));
  }

  @Test
  void wrappedStopCancelsTheJob() throws Exception {
    var sent =
        run(
            Handler.of((text, job) -> {
              job.send(mails, text);
              CompletableFuture.runAsync(() -> job.wait("nap", DAY)).join();
            }));
    untilWaiting(sent, "nap");
    sent.stop(null);
    JobStatus status =
        assertThrows(FastQueueException.JobFailed.class, () -> sent.result(PATIENCE)).job();
    assertEquals(JobStatus.State.CANCELLED, status.state());
    assertEquals(List.of(), status.errors());
    assertEquals(List.of(), takeMails());
  }

  @Test
  void stopWaitsForRunningSteps() throws InterruptedException {
    Handler<String, String> handler =
        (text, job) -> {
          Thread own = Thread.currentThread();
          boolean isRetry = !job.failures().isEmpty();
          if (isRetry) {
            BackgroundSteps.start(
                job,
                "pay",
                2,
                () -> until("the handler waits", () -> own.getState() == Thread.State.WAITING));
          }
          try {
            job.wait("nap", DAY);
          } catch (Stopped e) {
            if (!isRetry) { // with a counted try, the step is not new in the retry
              job.step("pay", throwing(new IllegalStateException("busy")), 2);
            }
          }
          return "paid " + job.has("pay");
        };
    var sent = run(handler);
    untilWaiting(sent, "nap");
    sent.stop(null);
    assertEquals("paid true", sent.result(PATIENCE));
  }

  @Test
  void restartDropsStepsAndKeepsUnreadSignals() {
    Handler<String, String> handler =
        (text, job) -> {
          String item = job.waitFor("item", String.class, DAY);
          String next = job.step("add", String.class, () -> text + item);
          job.send(mails, next);
          return next.length() == 3 ? next : job.restart(next);
        };
    var test = TestRun.of(jobs, handler).signal("item", "b").signal("item", "c");
    assertEquals(List.of("ab", "abc"), followUps(test.run("a")));
    assertContains(test.maxRestarts(0).run("a").error().orElseThrow().getMessage(), "maxRestarts");
    var sent = jobs.send("a", Support::keep);
    sent.signal("item", "b");
    sent.signal("item", "c");
    worker.add(jobs, handler).start();
    assertEquals("abc", sent.result(PATIENCE));
    assertEquals(List.of("ab", "abc"), takeMails());
  }

  @Test
  void restartDoesNotEraseTheFailureOfARunningStep() {
    Job.Action decline =
        () -> {
          throw new GiveUp("declined");
        };
    Handler<String, String> handler =
        (text, job) -> {
          BackgroundSteps.outlastRun(job, "pay", 0, decline);
          return job.restart(text);
        };
    var result = TestRun.of(jobs, handler).run("a");
    assertContains(result.error().orElseThrow().getMessage(), "declined");
  }

  @Test
  void loopThatContinuesAfterFailuresStillStops() throws InterruptedException {
    Handler<String, String> reminds =
        (text, job) -> {
          for (String name : List.of("first", "second")) {
            try {
              job.waitFor(name, String.class, DAY);
            } catch (FlowFailure e) {
              events.add("continues after " + name);
            }
          }
          return "done";
        };
    var sent = run(reminds);
    untilWaiting(sent, "first");
    sent.stop("unsubscribed");
    assertEquals(JobStatus.State.CANCELLED, endOf(sent).state());

    var tested = TestRun.of(jobs, reminds).stopAt("first", "unsubscribed").run("a");
    var stop = (Stopped) tested.error().orElseThrow();
    assertEquals("first unsubscribed", stop.name() + " " + stop.reason());
    assertEquals(List.of(), events);
  }

  @Test
  void failureBesideARestartReachesTheNextRun() {
    Job.Action decline =
        () -> {
          throw new IllegalStateException("declined " + runs.incrementAndGet());
        };
    Handler<String, String> handler =
        (text, job) -> {
          if (job.failures().isEmpty()) {
            BackgroundSteps.outlastRun(job, "pay", 1, decline);
            return job.restart(text);
          }
          return assertThrows(StepFailed.class, () -> job.step("pay", decline, 1)).reason();
        };
    assertContains(run(handler).result(PATIENCE), "declined 1");
  }

  @Test
  void restartKeepsTheLatestProgress() throws Exception {
    var sent =
        run((text, job) -> {
          if (text.equals("b")) {
            return job.waitFor("end", String.class, DAY);
          }
          job.progress("page 1");
          return job.restart("b");
        });
    untilWaiting(sent, "end");
    assertEquals("page 1", sent.status().progress().orElse(""));
  }

  @Test
  void restartWaitsForRoom() throws Exception {
    fillMails();
    var sent =
        run((text, job) -> {
          if (text.equals("b")) {
            return job.waitFor("end", String.class, DAY);
          }
          job.send(mails, "mail " + runs.incrementAndGet());
          return job.restart("b");
        });
    untilProgress(sent, "waits for room for its follow-up jobs");
    mails.update(s -> s.maxLength(10));
    untilWaiting(sent, "end");
    assertEquals(List.of("old", "old", "mail 1"), takeMails());
    assertEquals("", sent.status().progress().orElse(""));
  }

  @Test
  void stopEndsALoopOfRestarts() throws Exception {
    Handler<String, String> handler =
        (text, job) -> {
          runs.incrementAndGet();
          try {
            return job.restart(text);
          } catch (Stopped e) {
            return e.name();
          }
        };
    var sent = run(handler);
    until("the job has restarted", () -> runs.get() > 1);
    sent.stop(null);
    assertEquals("restart", sent.result(PATIENCE));
    assertEquals("restart", TestRun.of(jobs, handler).stopAt("restart", null).run("a").result());
  }

  @Test
  void stopSparesACleanUpCallAndEndsALoopThatSwallowsIt() {
    Handler<String, String> handler =
        (text, job) -> {
          try {
            job.waitFor("approval", String.class, DAY);
          } catch (SignalTimeout e) {
            job.call("refund", mails, text);
          }
          for (int turn = 0; turn < 3; turn++) {
            try {
              job.wait("remind", DAY);
            } catch (Stopped e) {
              job.progress("stopped");
            }
          }
          return text;
        };
    var result =
        TestRun.of(jobs, handler).children("refund", List.of("ok")).stopAt("refund", null).run("a");
    assertEquals(1, result.children().size());
    assertTrue(result.error().orElseThrow().getMessage().contains("stop_swallowed"));
  }
}
