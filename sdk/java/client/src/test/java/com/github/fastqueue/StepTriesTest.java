package com.github.fastqueue;

import static com.github.fastqueue.Support.PATIENCE;
import static com.github.fastqueue.Support.assertContains;
import static com.github.fastqueue.Support.assertFails;
import static com.github.fastqueue.Support.deathOf;
import static org.junit.jupiter.api.Assertions.assertEquals;

import com.github.fastqueue.internal.run.Cancellation;
import com.github.fastqueue.internal.run.DeliveryInfo;
import com.github.fastqueue.internal.run.JobRun;
import com.github.fastqueue.internal.util.Fields;
import com.github.fastqueue.internal.util.Threads;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/** The attempts of a step are its own. */
@ExtendWith(FastQueueExtension.class)
class StepTriesTest {
  private final Worker worker = new Worker();
  private final Warnings warnings = new Warnings();
  private final AtomicInteger runs = new AtomicInteger();
  private JobQueue<String, String> jobs;

  @BeforeEach
  void createQueue(FastQueue client) {
    jobs = client.textQueue("jobs").create(s -> s.maxAttempts(5).retryDelay(Duration.ZERO));
  }

  @AfterEach
  void stop() {
    worker.close();
    warnings.close();
  }

  @Test
  void lastFailureOutlastsTheFailedAttemptOfAnotherStep() {
    var sent =
        run((text, job) -> {
          if (job.failures().isEmpty()) {
            BackgroundSteps.outlastRun(job, "pay", 1, this::decline);
            job.step(
                "mail",
                () -> {
                  throw new IOException("no mail");
                });
          }
          job.step("pay", this::decline, 1);
          return text;
        });
    assertContains(deathOf(sent), "declined");
    assertEquals(1, runs.get());
  }

  @Test
  void failuresOutsideTheStepDoNotCount() {
    var sent =
        run((text, job) -> {
          if (job.attempt() < 3) {
            throw new RetryAfter(Duration.ZERO, "time_limit: before the step");
          }
          job.step("pay", this::decline, 2);
          return text;
        });
    assertContains(deathOf(sent), "declined");
    assertEquals(2, runs.get());
  }

  @Test
  void tryThatIsCutOffCountsAlthoughAnotherStepIsSaved() {
    var sent =
        run((text, job) -> {
          Runnable notes =
              () -> {
                for (int note = 0; note <= job.failures().size(); note++) {
                  job.step("note " + note, () -> {});
                }
              };
          job.step(
              "pay",
              () -> {
                Threads.start("notes", notes).join();
                if (runs.incrementAndGet() <= 2) {
                  job.run.cancellation.tell(Cancellation.TIME_LIMIT);
                }
              },
              2);
          return text;
        });
    assertContains(deathOf(sent), "time_limit:");
    assertEquals(2, runs.get());
  }

  @Test
  void snoozeBesideAFailedAttemptUsesNoTry() {
    var sent =
        run((text, job) -> {
          if (job.failures().isEmpty()) {
            BackgroundSteps.outlastRun(
                job,
                "poll",
                1,
                () -> {
                  throw new RetryAfter(Duration.ZERO);
                });
            job.step("mail", this::decline);
          }
          return job.step("poll", String.class, () -> "polled", 1);
        });
    assertEquals("polled", sent.result(PATIENCE));
  }

  @Test
  void lastFailureOutlastsAWaitAlsoInATestRun() {
    Handler<String, String> handler =
        (text, job) -> {
          if (!job.has("pause")) {
            BackgroundSteps.outlastRun(job, "pay", 1, this::decline);
          }
          job.wait("pause", Duration.ZERO);
          job.step("pay", this::decline, 1);
          return text;
        };
    assertContains(deathOf(run(handler)), "declined");
    assertEquals(1, runs.getAndSet(0));
    assertContains(
        TestRun.of(jobs, handler).run("a").error().orElseThrow().getMessage(), "declined");
    assertEquals(1, runs.get());
  }

  @Test
  void testRunCountsTheGivenFailures() {
    var test = TestRun.of(jobs, Handler.of((text, job) -> job.step("pay", this::decline, 2)));
    assertEquals(IOException.class, test.run("a").error().orElseThrow().getClass());
    assertEquals(StepFailed.class, test.failure("busy").run("a").error().orElseThrow().getClass());
    Throwable crash = test.failure("process_died: killed").run("a").error().orElseThrow();
    assertContains(crash.getMessage(), "process_died");
    assertEquals(2, runs.get());
  }

  @Test
  void onlyAStepWithAttemptsWritesACounter() {
    for (int attempts : List.of(0, 2)) {
      var host = new FakeCluster(0, Codec.standard(), List.of(), Map.of());
      var job = new JobRun(jobs.ref, Fields.of(Map.of()), host, DeliveryInfo.SIMULATED).view;
      int written = job.step("pay", Integer.class, () -> host.tries().size(), attempts);
      assertEquals(attempts > 0 ? 1 : 0, written);
    }
  }

  @Test
  void lowerAttemptsOfTheQueueWin() {
    var sent = run(Handler.of((text, job) -> job.step("pay", this::decline, 10)));
    assertContains(deathOf(sent), "declined");
    assertEquals(5, runs.get());
  }

  @Test
  void redoRepeatsAFailureThatAPlainRetryLeaves() {
    var sent =
        run((text, job) -> {
          try {
            job.step(
                "pay",
                () -> {
                  if (runs.get() == 0) {
                    decline();
                  }
                },
                1);
          } finally {
            job.step("note", () -> {});
          }
          return text;
        });
    assertContains(deathOf(sent), "declined");
    sent.retry();
    assertContains(warnings.with("failure_stays").toString(), "pay");
    assertContains(deathOf(sent), "declined");
    assertEquals(
        "invalid_step",
        assertFails(FastQueueException.Invalid.class, () -> sent.retry("typo")).code());
    sent.retry("pay");
    assertEquals("a", sent.result(PATIENCE));
  }

  private void decline() throws IOException {
    runs.incrementAndGet();
    throw new IOException("declined");
  }

  private JobHandle<String> run(Handler<String, String> handler) {
    worker.add(jobs, handler).start();
    return jobs.send("a", Support::keep);
  }
}
