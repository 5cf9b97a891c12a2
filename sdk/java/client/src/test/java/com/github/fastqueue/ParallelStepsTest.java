package com.github.fastqueue;

import static com.github.fastqueue.Support.PATIENCE;
import static com.github.fastqueue.Support.assertContains;
import static com.github.fastqueue.Support.deathOf;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ForkJoinPool;
import java.util.concurrent.ForkJoinTask;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/** A ForkJoin thread that waits inside one step can run the task of another step. */
@ExtendWith(FastQueueExtension.class)
class ParallelStepsTest {
  private final ForkJoinPool pool = new ForkJoinPool(1);
  private final Worker worker = new Worker();
  private JobQueue<String, String> jobs;

  @BeforeEach
  void createQueue(FastQueue client) {
    jobs = client.textQueue("jobs").create(s -> s.maxAttempts(1));
  }

  @AfterEach
  void stop() {
    worker.close();
    pool.shutdown();
  }

  @Test
  void stepThatAWaitingThreadRunsIsNotNested() {
    var sent =
        run((text, job) ->
            duringAStep(job, () -> job.step("other", String.class, () -> text), () -> {}));
    assertEquals("a", sent.result(PATIENCE));
  }

  @Test
  void failureDoesNotWaitForTheStepInItsOwnThread() {
    Callable<String> failing =
        () -> {
          throw new GiveUp("no_stock");
        };
    var sent =
        run((text, job) ->
            duringAStep(job, () -> job.step("other", String.class, failing), () -> {}));
    assertContains(deathOf(sent), "no_stock");
  }

  @Test
  void waitingStepStillRejectsWhatIsInsideIt() {
    var sent =
        run((text, job) ->
            duringAStep(
                job,
                () -> job.step("other", String.class, () -> text),
                () -> job.wait("nap", Duration.ZERO)));
    assertContains(deathOf(sent), "wait \"nap\" is inside a step");
  }

  @Test
  void parallelStreamOfAStepIsInsideIt() {
    var sent =
        run(
            Handler.of((text, job) ->
                job.step(
                    "outer",
                    () ->
                        Stream.of("inner").parallel().forEach(name -> job.step(name, () -> {})))));
    assertContains(deathOf(sent), "is inside a step");
  }

  @Test
  void compensationBeginsAfterTheWaitingStep() {
    var events = new CopyOnWriteArrayList<String>();
    var sent =
        run((text, job) ->
            duringAStep(
                job,
                () -> {
                  try {
                    return job.step("other", String.class, ParallelStepsTest::giveUp);
                  } catch (StepFailed e) {
                    job.step("undo", Boolean.class, () -> events.add("undone"));
                    return text;
                  }
                },
                () -> events.add("done")));
    assertEquals("a", sent.result(PATIENCE));
    assertEquals(List.of("done", "undone"), events);
  }

  @Test
  void failureOfTheWaitingStepIsSavedToo() {
    var sent =
        run((text, job) ->
            duringAStep(
                job,
                () -> job.step("other", String.class, ParallelStepsTest::giveUp),
                ParallelStepsTest::giveUp));
    assertContains(deathOf(sent), "no_stock");
  }

  @Test
  void twoJobsCanFailInTheThreadsOfEachOthersSteps() {
    var second = new ForkJoinPool(1);
    var pools = List.of(pool, second);
    var bothWait = new CountDownLatch(2);
    var bothQueued = new CountDownLatch(2);
    Handler<String, String> handler =
        (text, job) -> {
          int own = Integer.parseInt(text);
          Runnable waiting =
              () ->
                  job.step(
                      "waiting",
                      () -> {
                        bothWait.countDown();
                        bothQueued.await();
                        ForkJoinTask.helpQuiesce();
                      });
          var first = CompletableFuture.runAsync(waiting, pools.get(own));
          bothWait.await();
          var failing =
              CompletableFuture.supplyAsync(
                  () -> job.step("other", String.class, ParallelStepsTest::giveUp),
                  pools.get(1 - own));
          bothQueued.countDown();
          first.get();
          return failing.get();
        };
    try {
      worker.concurrency(2).add(jobs, handler).start();
      for (var sent : List.of(jobs.send("0", Support::keep), jobs.send("1", Support::keep))) {
        assertContains(deathOf(sent), "no_stock");
      }
    } finally {
      second.shutdown();
    }
  }

  @Test
  void stepDoesNotBeginInTheTransactionOfAWaitingStep() {
    var isOpen = new AtomicBoolean();
    Middleware transaction =
        (job, next) -> {
          assertFalse(isOpen.getAndSet(true));
          try {
            return next.call();
          } finally {
            isOpen.set(false);
          }
        };
    Runnable check =
        () -> {
          if (isOpen.get()) {
            throw new IllegalStateException("a transaction is open");
          }
        };
    Handler<String, String> handler =
        (text, job) ->
            duringAStep(job, () -> job.step("other", String.class, () -> text), () -> {});
    worker.add(jobs, handler, o -> o.aroundStep(transaction).beforeStep(check)).start();
    assertEquals("a", jobs.send("a", Support::keep).result(PATIENCE));
  }

  private static String giveUp() {
    throw new GiveUp("no_stock");
  }

  private JobHandle<String> run(Handler<String, String> handler) {
    worker.add(jobs, handler).start();
    return jobs.send("a", Support::keep);
  }

  /** Runs a step whose thread first takes the other task from the pool, and then does the rest. */
  private String duringAStep(Job job, Callable<String> other, Runnable rest) {
    Supplier<String> both =
        () -> {
          ForkJoinTask<String> task = ForkJoinTask.adapt(other).fork();
          job.step(
              "waiting",
              () -> {
                ForkJoinTask.helpQuiesce();
                rest.run();
              });
          return task.join();
        };
    return CompletableFuture.supplyAsync(both, pool).join();
  }
}
