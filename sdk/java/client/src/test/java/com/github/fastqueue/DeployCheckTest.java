package com.github.fastqueue;

import static com.github.fastqueue.Support.assertContains;
import static com.github.fastqueue.Support.until;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;

/** The old code begins a job, and the check judges new code. */
class DeployCheckTest extends WorkflowFixture {
  private final List<String> report = new ArrayList<>();

  private Handler<String, String> order(String step, Consumer<StepOptions> options, String wait) {
    return (data, job) -> {
      step(job, step, options);
      return job.waitFor(wait, String.class, DAY);
    };
  }

  @Test
  void unchangedCodePassesWithoutEffects() throws Exception {
    Handler<String, String> old = order("charge", o -> o.onRollback(mails, "refund"), "approval");
    JobHandle<String> waiting = begin(old, "approval");
    assertTrue(
        passes((data, job) -> {
          mails.send("outside steps");
          mails.update(s -> s.maxAttempts(7));
          jobs.job(job.id()).cancelWith(CancelOptions::force);
          return old.handle(data, job);
        }));
    assertEquals(List.of("jobs: checked 1 of 1 jobs that have begun, and 0 failed."), report);
    assertEquals(List.of("charge"), events);
    assertEquals(List.of(), takeMails());
    assertEquals(20L, mails.details().get("max_attempts"));
    assertTrue(waiting.status().waiting().isPresent());
  }

  @Test
  void changedStepsAndWaitsFail() throws Exception {
    String id = begin(order("charge", o -> {}, "approval"), "approval").id();
    assertBreaks(order("pay", o -> {}, "approval"), id, "code_changed");
    assertBreaks(order("charge", o -> {}, "consent"), "reaches the signal \"consent\"");
    assertBreaks((data, job) -> "done", "ends without that wait");
    assertBreaks(
        (data, job) -> {
          step(job, "charge", o -> {});
          return order("audit", o -> {}, "approval").handle(data, job);
        },
        "runs the unsaved step \"audit\"");
    assertEquals(List.of("charge"), events);
  }

  @Test
  void guardedChangePasses() throws Exception {
    begin(order("charge", o -> {}, "approval"), "approval");
    assertTrue(
        passes((data, job) -> {
          step(job, "charge", o -> {});
          if (!job.has("approval")) {
            step(job, "audit", o -> {});
          }
          return job.waitFor("approval", String.class, DAY);
        }));
  }

  @Test
  void changedCompensationFails() throws Exception {
    begin(order("charge", o -> o.onRollback(mails, "refund"), "approval"), "approval");
    List<Consumer<StepOptions>> changes =
        List.of(
            o -> {},
            o -> o.onRollback(jobs, "refund"),
            o -> o.onRollback(mails, "other"),
            o -> o.onRollback(mails, "refund").commit());
    changes.forEach(change -> assertBreaks(order("charge", change, "approval"), "onRollback"));
  }

  @Test
  void committedJobWithSignalsPassesAtItsSleep() throws Exception {
    Handler<String, String> old =
        (data, job) -> {
          step(job, "charge", o -> o.onRollback(mails, "refund " + job.turnId()));
          String approver = job.waitFor("approval", String.class, DAY);
          step(job, "ship for " + approver, StepOptions::commit);
          job.wait("trial", DAY);
          return "";
        };
    JobHandle<String> job = run(old);
    job.signal("approval", "ada");
    untilWaiting(job, "trial");
    worker.close();
    assertTrue(passes(old), report::toString);
    assertContains(report.get(0), "checked 1 of 1");
  }

  @Test
  void jobThatWaitsForAChildNeedsItsCall() throws Exception {
    Handler<String, String> old = (data, job) -> job.call("mail", mails, data);
    begin(old, "mail");
    assertTrue(passes(old), report::toString);
    assertBreaks((data, job) -> job.call("letter", mails, data), "waits for the call \"mail\"");
  }

  @Test
  void retryingJobIsReplayedOnlyUpToItsNewestRecord() throws Exception {
    JobHandle<String> retrying =
        run((data, job) -> {
          step(job, "charge", o -> {});
          throw new RetryAfter(Duration.ofHours(1));
        });
    until("it is delayed", () -> retrying.status().state() == JobStatus.State.DELAYED);
    worker.close();
    assertTrue(
        passes((data, job) -> {
          step(job, "charge", o -> {});
          events.add("after the newest record");
          return "";
        }));
    assertBreaks(order("pay", o -> {}, "approval"), "has steps", "code_changed");
    assertEquals(List.of("charge"), events);
  }

  @Test
  void sampleHasTheRareWait() throws Exception {
    Handler<String, String> old = (data, job) -> job.waitFor(data, String.class, DAY);
    jobs.sendMany(List.of("common", "common", "common", "common", "rare"));
    Support.drain(jobs, old);
    Handler<String, String> changed = (data, job) -> old.handle("common", job);
    try (var check = new DeployCheck(report::add)) {
      assertFalse(check.passes(new Worker().add(jobs, changed), 2));
    }
    assertContains(report.toString(), "\"rare\"", "checked 2 of 5");
  }

  @Test
  void workerTakesNoJobDuringACheck() {
    JobHandle<String> ready = jobs.send("a");
    try (var check = new DeployCheck(report::add)) {
      Support.drain(jobs, (data, job) -> "");
      assertFalse(worker.add(jobs, (data, job) -> "").start().isRunning());
      assertTrue(check.passes(worker, 1));
    }
    assertEquals(JobStatus.State.READY, ready.status().state());
  }

  private JobHandle<String> begin(Handler<String, String> old, String wait) throws Exception {
    JobHandle<String> job = run(old);
    untilWaiting(job, wait);
    worker.close();
    return job;
  }

  private boolean passes(Handler<String, String> handler) {
    report.clear();
    try (var check = new DeployCheck(report::add)) {
      return check.passes(new Worker().add(jobs, handler), 100);
    }
  }

  private void assertBreaks(Handler<String, String> handler, String... parts) {
    assertFalse(passes(handler));
    assertContains(report.get(0), parts);
  }
}
