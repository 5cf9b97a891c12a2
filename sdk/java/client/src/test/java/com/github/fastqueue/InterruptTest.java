package com.github.fastqueue;

import static com.github.fastqueue.Support.PATIENCE;
import static com.github.fastqueue.Support.assertContains;
import static com.github.fastqueue.Support.deathOf;
import static com.github.fastqueue.Support.drain;
import static com.github.fastqueue.Support.until;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.github.fastqueue.JobStatus.State;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/** Interrupts and stops lose no job. */
@ExtendWith(FastQueueExtension.class)
class InterruptTest {
  private final CountDownLatch begun = new CountDownLatch(1);
  private JobQueue<String, String> jobs;
  private JobHandle<String> job;

  @BeforeEach
  void send(FastQueue client) {
    jobs = client.textQueue("jobs").create(s -> s.maxAttempts(1));
    job = jobs.send("first", Support::keep);
  }

  @Test
  void interruptOfTheHandlerFailsOnlyItsJob() {
    var leaving = jobs.send("leave", Support::keep);
    var next = jobs.send("next", Support::keep);
    drain(
        jobs,
        (text, running) -> {
          if (!text.equals("next")) {
            Thread.currentThread().interrupt();
          }
          if (!text.equals("leave")) {
            Thread.sleep(1);
          }
          return text;
        });
    assertContains(deathOf(job), "InterruptedException");
    assertEquals("leave", leaving.result(PATIENCE));
    assertEquals("next", next.result(PATIENCE));
  }

  @Test
  void cancelInterruptsTheHandler() throws InterruptedException {
    var wasTold = new CompletableFuture<Boolean>();
    Worker worker =
        start(
            (text, running) -> {
              sleepQuietly();
              wasTold.complete(running.cancelled());
              return text;
            },
            o -> {});
    try (worker) {
      assertTrue(job.cancel());
      until("the handler is interrupted", wasTold::isDone);
    }
    assertTrue(wasTold.join());
    assertEquals(State.CANCELLED, job.status().state());
  }

  @Test
  void swallowedInterruptOfTheTimeLimitIsNoSuccess() {
    jobs.work(
        (text, running) -> sleepQuietly(), o -> o.untilEmpty().timeLimit(Duration.ofMillis(100)));
    assertContains(deathOf(job), "time_limit:");
  }

  @Test
  void swallowedInterruptOfAStopIsNoSuccess() throws InterruptedException {
    start((text, running) -> sleepQuietly(), o -> o.drainTime(Duration.ZERO)).close();
    assertUntouched(List.of());
  }

  @Test
  void handlerThatClearsTheInterruptHasSucceeded() throws InterruptedException {
    start(
            (text, running) -> sleepQuietly() + " " + Thread.interrupted(),
            o -> o.drainTime(Duration.ZERO))
        .close();
    assertEquals("unfinished true", job.result(PATIENCE));
  }

  @Test
  void stepThatAStopInterruptsIsNotSaved() throws InterruptedException {
    start(
            (text, running) -> running.step("slow", String.class, this::sleepQuietly),
            o -> o.drainTime(Duration.ZERO))
        .close();
    assertUntouched(List.of());
  }

  @Test
  void stopSavesTheRunningStepAndBeginsNoOther() throws InterruptedException {
    var stopped = new CountDownLatch(1);
    var ran = new CopyOnWriteArrayList<String>();
    Handler<String, String> handler =
        (text, running) -> {
          running.step(
              "one",
              () -> {
                begun.countDown();
                stopped.await();
                ran.add("one");
              });
          running.step("two", () -> ran.add("two"));
          return "done";
        };
    try (Worker worker = start(handler, o -> {})) {
      worker.stop();
      stopped.countDown();
    }
    assertUntouched(List.of("one"));
    drain(jobs, handler);
    assertEquals("done", job.result(PATIENCE));
    assertEquals(List.of("one", "two"), ran);
  }

  @Test
  void interruptOfRunIsAGracefulStop() {
    Thread caller = Thread.currentThread();
    jobs.work((text, running) -> {
      caller.interrupt();
      Thread.sleep(300);
      return "finished";
    });
    assertTrue(Thread.interrupted());
    assertEquals("finished", job.result(PATIENCE));
  }

  @Test
  void interruptedStartIsNoStart() {
    var worker = new Worker().add(jobs, (text, running) -> text);
    Thread.currentThread().interrupt();
    try {
      assertEquals("interrupted", assertThrows(FastQueueException.class, worker::start).code());
    } finally {
      assertTrue(Thread.interrupted());
    }
    assertFalse(worker.isRunning());
  }

  @Test
  void interruptedWaitKeepsTheStatusOfItsThread() {
    Thread.currentThread().interrupt();
    assertEquals("interrupted", assertThrows(FastQueueException.class, job::result).code());
    assertTrue(Thread.interrupted());
  }

  /** Handles an interrupt as much code in Java does. */
  private String sleepQuietly() {
    begun.countDown();
    try {
      Thread.sleep(PATIENCE.toMillis());
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    return "unfinished";
  }

  private Worker start(Handler<String, String> handler, Consumer<WorkOptions> options)
      throws InterruptedException {
    Worker worker = new Worker().add(jobs, handler, options).start();
    assertTrue(begun.await(PATIENCE.toSeconds(), TimeUnit.SECONDS));
    return worker;
  }

  private void assertUntouched(List<String> steps) {
    JobStatus status = job.status();
    assertEquals(State.READY, status.state());
    assertEquals(0, status.attempts());
    assertEquals(steps, status.steps().stream().map(StepEntry::name).toList());
  }
}
