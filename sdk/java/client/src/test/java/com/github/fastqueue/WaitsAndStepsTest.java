package com.github.fastqueue;

import static com.github.fastqueue.Support.PATIENCE;
import static com.github.fastqueue.Support.assertContains;
import static com.github.fastqueue.Support.assertFails;
import static com.github.fastqueue.Support.deathOf;
import static com.github.fastqueue.Support.drain;
import static com.github.fastqueue.Support.until;
import static org.junit.jupiter.api.Assertions.assertEquals;

import com.github.fastqueue.internal.util.Threads;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/** Waits beside running steps, and the warnings for likely mistakes. */
@ExtendWith(FastQueueExtension.class)
class WaitsAndStepsTest {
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
  void failedAttemptWinsOverAWaitAndTheStepIsSavedFirst() throws Exception {
    var sent =
        run((text, job) -> {
          BackgroundSteps.outlastRun(
              job,
              "ask",
              0,
              () -> {
                job.progress("asked");
                switch (runs.incrementAndGet()) {
                  case 1 -> throw new IOException("no mail");
                  case 2 -> throw new RetryAfter(Duration.ZERO);
                  default -> {}
                }
              });
          return job.waitFor("answer", String.class, null) + job.failures().size();
        });
    until("it waits", () -> sent.status().waiting().isPresent() || sent.status().hasEnded());
    assertEquals(3, runs.get());
    assertEquals(Optional.of("asked"), sent.status().progress());
    sent.signal("answer", "yes");
    assertEquals("yes1", sent.result(PATIENCE));
    assertEquals(3, runs.get());
  }

  @Test
  void stepThatHangsBesideAWaitFailsTheAttempt() {
    var release = new CompletableFuture<Void>();
    Handler<String, String> handler =
        (text, job) -> {
          if (runs.incrementAndGet() == 1) {
            BackgroundSteps.start(job, "hang", 0, release::join);
            job.wait("pause", Duration.ZERO);
          }
          return job.failures().toString();
        };
    worker.add(jobs, handler, o -> o.timeLimit(Duration.ofSeconds(1))).start();
    try {
      assertContains(jobs.send("a", Support::keep).result(PATIENCE), "time_limit:");
    } finally {
      release.complete(null);
    }
  }

  @Test
  void waitInAThreadThatAStepJoinsIsInsideTheStep() {
    var sent =
        run((text, job) -> {
          Runnable wait = () -> job.wait("pause", Duration.ZERO);
          job.step(
              "outer",
              () -> CompletableFuture.runAsync(wait, task -> Threads.start("inner", task)).join());
          return text;
        });
    assertContains(deathOf(sent), "invalid_step:", "inside step \"outer\"");
  }

  @Test
  void twoWaitsHappenInTurn() {
    var sent =
        run((text, job) -> {
          try {
            job.wait("one", Duration.ZERO);
          } finally {
            job.wait("two", Duration.ZERO);
          }
          return text;
        });
    sent.result(PATIENCE);
    assertEquals(
        List.of("one", "two"), sent.status().steps().stream().map(StepEntry::name).toList());
  }

  @Test
  void branchThatOutlivesTheHandlerFinishesItsSteps() {
    var finished = new AtomicReference<Job>();
    var began = new CountDownLatch(1);
    var sent =
        run((text, job) -> {
          finished.set(job);
          Thread handler = Thread.currentThread();
          Job.Action outlast =
              () -> {
                began.countDown();
                until(
                    "the handler has returned",
                    () -> runs.get() > 0 && handler.getState() == Thread.State.WAITING);
              };
          Threads.start(
              "branch",
              () -> {
                job.step("slow", outlast);
                job.step("next", () -> {});
              });
          began.await();
          return "run " + runs.incrementAndGet();
        });
    sent.result(PATIENCE);
    assertEquals(
        List.of("slow", "next"), sent.status().steps().stream().map(StepEntry::name).toList());
    assertFails(RunEnded.class, () -> finished.get().step("late", () -> {}));
  }

  @Test
  void stepFinishesBeforeTheWaitOfASiblingCanCancelIt() {
    var sent =
        run((text, job) -> {
          Thread handler = Thread.currentThread();
          Thread ask =
              BackgroundSteps.start(
                  job,
                  "ask",
                  0,
                  () -> {
                    runs.incrementAndGet();
                    until(
                        "the wait has begun",
                        () ->
                            job.run.usedFlow().hasEnded()
                                && handler.getState() == Thread.State.WAITING);
                    Thread.sleep(1); // notices an interrupt
                  });
          try {
            job.wait("nap", Duration.ZERO);
          } finally {
            ask.interrupt();
          }
          return text;
        });
    sent.result(PATIENCE);
    assertEquals(1, runs.get());
  }

  @Test
  void stepThatIsCancelledAfterAnotherHasFailedUsesNoTry() {
    var sent =
        run((text, job) -> {
          if (job.failures().isEmpty()) {
            Thread pay = BackgroundSteps.start(job, "pay", 1, new CountDownLatch(1)::await);
            try {
              job.step(
                  "mail",
                  () -> {
                    throw new IOException("no mail");
                  });
            } finally {
              pay.interrupt();
            }
          }
          return job.step("pay", String.class, () -> "paid", 1);
        });
    assertEquals("paid", sent.result(PATIENCE));
  }

  @Test
  void stepThatIsAlwaysCancelledEnds() {
    var sent =
        run((text, job) -> {
          Thread step = BackgroundSteps.start(job, "slow", 1, new CountDownLatch(1)::await);
          step.interrupt();
          step.join();
          return "saved " + job.has("slow");
        });
    assertEquals("saved true", sent.result(PATIENCE));
  }

  @Test
  void unreadSignalsAreLoggedForEachJob() {
    for (var sent : jobs.sendMany(List.of("a", "b"))) {
      sent.signal("taken", "x");
      sent.signal("forgotten", "x");
    }
    drain(jobs, (text, job) -> job.waitFor("taken", String.class, null));
    assertEquals(2, warnings.with("unread_signals [forgotten]").size());
  }

  @Test
  void deadLetterHasMoreRoomAndWarnsOfForeignRecords(FastQueue client) {
    var letters = client.textQueue("letters").create();
    jobs.update(s -> s.deadLetterQueue("letters")).send("a");
    drain(
        jobs,
        Handler.of(
            (text, job) -> IntStream.range(0, 1001).forEach(i -> job.step("s" + i, () -> {}))));
    drain(
        letters,
        (text, job) -> {
          job.step("s0", () -> runs.addAndGet(10));
          job.step("refund", runs::incrementAndGet);
          return text;
        });
    assertEquals(1, runs.get());
    assertContains(warnings.with("saved in the queue jobs").toString(), "s0", "letters");
  }

  private JobHandle<String> run(Handler<String, String> handler) {
    worker.add(jobs, handler).start();
    return jobs.send("a", Support::keep);
  }
}
