package com.github.fastqueue;

import static com.github.fastqueue.Support.PATIENCE;
import static com.github.fastqueue.Support.assertContains;
import static com.github.fastqueue.Support.deathOf;
import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ForkJoinPool;
import java.util.concurrent.ForkJoinTask;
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
        run(
            (text, job) ->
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
        run(
            (text, job) ->
                duringAStep(job, () -> job.step("other", String.class, failing), () -> {}));
    assertContains(deathOf(sent), "no_stock");
  }

  @Test
  void waitingStepStillRejectsWhatIsInsideIt() {
    var sent =
        run(
            (text, job) ->
                duringAStep(
                    job,
                    () -> job.step("other", String.class, () -> text),
                    () -> job.send(jobs, "b")));
    assertContains(deathOf(sent), "job.send is inside a step");
  }

  @Test
  void parallelStreamOfAStepIsInsideIt() {
    var sent =
        run(
            Handler.of(
                (text, job) ->
                    job.step(
                        "outer",
                        () ->
                            Stream.of("inner")
                                .parallel()
                                .forEach(name -> job.step(name, () -> {})))));
    assertContains(deathOf(sent), "is inside a step");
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
