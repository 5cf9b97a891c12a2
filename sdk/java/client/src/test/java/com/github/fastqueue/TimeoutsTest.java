package com.github.fastqueue;

import static com.github.fastqueue.Support.PATIENCE;
import static com.github.fastqueue.Support.assertContains;
import static com.github.fastqueue.Support.deathOf;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

/** The timeouts of steps and calls. */
class TimeoutsTest extends WorkflowFixture {
  private static final Duration SHORT = Duration.ofMillis(20);

  @Test
  void timeoutFailsEachTryAndSparesTheCompensation() {
    var sent =
        run((text, job) -> {
          try {
            job.step(
                "pay",
                () -> {
                  if (runs.incrementAndGet() == 1) {
                    Thread.sleep(DAY.toMillis());
                  }
                  job.sleep(DAY);
                },
                o -> o.timeout(SHORT).attempts(2));
            return text;
          } catch (StepFailed e) {
            job.step("undo", () -> job.sleep(SHORT));
            events.add(job.failures().get(0).error());
            return e.reason();
          }
        });
    assertTrue(sent.result(PATIENCE).startsWith("timeout: step \"pay\""));
    assertTrue(events.get(0).startsWith("timeout:"));
    assertEquals(2, runs.get());
  }

  @Test
  void lateSnoozeUsesTheTry() {
    Handler<String, String> handler =
        (text, job) -> {
          Job.Action pay =
              () -> {
                assertThrows(JobCancelled.class, () -> job.sleep(DAY));
                if (runs.incrementAndGet() <= 2) {
                  throw new RetryAfter(Duration.ZERO);
                }
              };
          try {
            job.step("pay", pay, o -> o.timeout(SHORT).attempts(2));
            return text;
          } catch (StepFailed e) {
            events.add(job.failures().get(0).error());
            return e.reason();
          }
        };
    assertEquals("timeout: step \"pay\" took more than 0.02 s", run(handler).result(PATIENCE));
    assertTrue(events.get(0).startsWith("timeout:"));
  }

  @Test
  void lateValueIsSavedAfterAWarning() {
    var sent =
        run((text, job) -> {
          job.step(
              "pay",
              () -> {
                while (warnings.with("has not ended after its timeout").isEmpty()) {
                  new CompletableFuture<Void>()
                      .completeOnTimeout(null, 10, TimeUnit.MILLISECONDS)
                      .join();
                }
                assertTrue(job.cancelled());
                assertTrue(Thread.currentThread().isInterrupted());
              },
              o -> o.timeout(SHORT));
          return job.cancelled() + " " + Thread.interrupted();
        });
    assertEquals("false false", sent.result(PATIENCE));
  }

  @Test
  void timeLimitCountsAgainAfterTheStep() {
    jobs.update(s -> s.maxAttempts(1));
    worker
        .add(
            jobs,
            Handler.of((text, job) -> {
              job.step("long", () -> job.sleep(Duration.ofMillis(1500)), o -> o.timeout(DAY));
              events.add("saved");
              job.sleep(DAY);
            }),
            o -> o.timeLimit(Duration.ofSeconds(1)))
        .start();
    assertContains(deathOf(jobs.send("a", Support::keep)), "time_limit:");
    assertEquals(List.of("saved"), events);
  }

  @Test
  void callTimesOut() {
    Handler<String, String> handler =
        (text, job) -> {
          try {
            return job.call("ship", mails, text, o -> {}, c -> c.timeout(SHORT));
          } catch (ChildFailed e) {
            return e.reason();
          }
        };
    assertEquals(
        "timeout",
        TestRun.of(jobs, handler).children("ship", List.of(TestRun.TIMEOUT)).run("a").result());
    assertEquals("timeout", run(handler).result(PATIENCE));
  }
}
