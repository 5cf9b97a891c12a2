package com.github.fastqueue;

import static com.github.fastqueue.Support.assertContains;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.github.fastqueue.JobStatus.State;
import com.github.fastqueue.internal.run.Flow;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Only a decision or a deadline rolls a job back. */
class TechnicalFailureTest extends WorkflowFixture {
  private final Exception bug = new IllegalStateException("bug");
  private final Exception decision = new GiveUp("sold_out");

  private String order(String how, Job job) {
    step(job, "charge", o -> o.onRollback(mails, "refund"));
    switch (how) {
      case "bug" -> job.step("book", throwing(bug), 1);
      case "decision" -> job.step("book", throwing(decision));
      case "timeout" ->
          job.step("book", () -> job.sleep(DAY), o -> o.attempts(1).timeout(Duration.ofMillis(20)));
      case "deadline" -> job.waitFor("approval", String.class, Duration.ZERO);
      case "handled" -> {
        try {
          job.step("book", throwing(bug), 1);
        } catch (StepFailed e) {
          throw new GiveUp(e);
        }
      }
      default -> job.callMany("book", client.textQueue("children"), List.of(how.split(",", -1)));
    }
    step(job, "ship", StepOptions::commit);
    return "shipped";
  }

  private String child(String how, Job job) throws Exception {
    switch (how) {
      case "crash" -> throw bug;
      case "refuse" -> throw decision;
      case "invalid" -> job.step("", () -> {});
      case "step" -> job.step("try", throwing(bug));
      default -> {}
    }
    return how;
  }

  @Test
  void clusterHoldsTechnicalFailures() throws InterruptedException {
    var children = client.textQueue("children").create(s -> s.maxAttempts(1));
    worker.add(jobs, this::order).add(children, this::child).start();
    for (String how : List.of("bug", "timeout", "fine,crash", "invalid,step")) {
      JobStatus end = endOf(jobs.send(how, Support::keep));
      assertEquals(State.DEAD, end.state(), how);
      assertContains(end.reason().orElseThrow(), "\"book\" has failed");
    }
    assertEquals(List.of(), takeMails());
    for (String how : List.of("decision", "deadline", "handled", "crash,refuse")) {
      assertTrue(endOf(jobs.send(how, Support::keep)).rolledBack(), how);
    }
  }

  @Test
  void runWithoutANodeAgrees() {
    var run = TestRun.of(jobs, this::order);
    assertEquals(1, run.run("bug").heldCompensations().size());
    assertEquals(1, run.children("book", List.of("", bug)).run("a,b").heldCompensations().size());
    assertTrue(run.children("book", List.of(bug, decision)).run("a,b").rolledBack());
    List.of("decision", "deadline", "handled")
        .forEach(how -> assertTrue(run.run(how).rolledBack(), how));
  }

  @Test
  void failureThatAnotherRunSavesKeepsItsCause() throws InterruptedException {
    worker.add(jobs, this::failsAfterTheRunHasEnded).start();
    JobStatus held = endOf(jobs.send("bug", Support::keep));
    assertEquals(State.DEAD, held.state());
    assertContains(held.reason().orElseThrow(), "has failed: IllegalStateException: bug");
    assertTrue(endOf(jobs.send("decision", Support::keep)).rolledBack());
    assertEquals(List.of("charge", "bug", "charge", "decision"), events);
  }

  private String failsAfterTheRunHasEnded(String how, Job job) {
    step(job, "charge", o -> o.onRollback(mails, "refund"));
    job.step(
        "book",
        () -> {
          events.add(how);
          job.run.flow().end(Flow.End.STOPPED); // as a parallel step could
          throw how.equals("bug") ? bug : decision;
        },
        1);
    return "";
  }

  @Test
  void stopAfterADeclinedCommitReachesTheHandler() {
    Handler<String, String> subscription =
        (data, job) -> {
          try {
            job.step("charge", throwing(decision), StepOptions::commit);
          } catch (StepFailed declined) {
            try {
              job.waitFor("card", String.class, DAY);
            } catch (Stopped e) {
              return "cleaned up";
            }
          }
          return "not stopped";
        };
    var run = TestRun.of(jobs, subscription).stopAt("card", "cancelled");
    assertEquals("cleaned up", run.run("a").result());
  }
}
