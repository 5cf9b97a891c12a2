package com.github.fastqueue;

import static com.github.fastqueue.Support.PATIENCE;
import static com.github.fastqueue.Support.assertContains;
import static com.github.fastqueue.Support.assertFails;
import static com.github.fastqueue.Support.deathOf;
import static com.github.fastqueue.Support.drain;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.github.fastqueue.JobStatus.State;
import com.github.fastqueue.Support.Image;
import java.io.IOException;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/** What is special about a worker in Java. The worker contract has the rules of all libraries. */
@ExtendWith(FastQueueExtension.class)
class WorkerTest {
  @Test
  void resultReachesTheProducer(FastQueue client) {
    var resize = client.queue("resize", Image.class, Image.class).create();
    var job = resize.send(new Image("ä.png", 100), Support::keep);
    drain(resize, (image, running) -> new Image(image.name(), image.width() / 2));
    assertEquals(new Image("ä.png", 50), job.result(PATIENCE));
  }

  @Test
  void largestPayloadArrivesWhole(FastQueue client) {
    var jobs = client.textQueue("jobs").create();
    String payload = "€".repeat((1 << 20) / 3);
    var job = jobs.send(payload, Support::keep);
    drain(jobs, (text, running) -> String.valueOf(text.equals(payload)));
    assertEquals("true", job.result(PATIENCE));
  }

  @Test
  void eachErrorFailsOnlyItsJob(FastQueue client) {
    var jobs = client.textQueue("jobs").create(s -> s.maxAttempts(1));
    var sent =
        jobs.sendMany(List.of("stack", "memory", "linkage", "checked", "fine"), Support::keep);
    drain(
        jobs,
        (text, running) ->
            switch (text) {
              case "stack" -> String.valueOf(descend(0));
              case "memory" -> Arrays.toString(new long[Integer.MAX_VALUE]);
              case "linkage" -> throw new NoClassDefFoundError("com/example/Gone");
              case "checked" -> throw new IllegalStateException(new IOException("disk full"));
              default -> "done";
            });
    assertContains(deathOf(sent.get(0)), "StackOverflowError", "WorkerTest.descend");
    assertContains(deathOf(sent.get(1)), "OutOfMemoryError");
    assertContains(deathOf(sent.get(2)), "NoClassDefFoundError: com/example/Gone");
    assertTrue(
        deathOf(sent.get(3)).startsWith("IOException: disk full\nthrown as IllegalStateException"));
    assertEquals("done", sent.get(4).result(PATIENCE));
  }

  @Test
  void returnedFutureIsNoSuccess(FastQueue client) {
    var jobs = client.queue("jobs", String.class).create();
    var job = jobs.send("a", Support::keep);
    drain(jobs, (text, running) -> new CompletableFuture<String>());
    assertContains(deathOf(job), "invalid_result:", "join()");
  }

  @Test
  void futureInAContainerOrFromMiddlewareIsNoSuccess(FastQueue client) {
    var jobs = client.queue("jobs", String.class).create();
    var open = new CompletableFuture<String>();
    for (Object value : List.of(List.of(open), Map.of("a", Optional.of(open)))) {
      var job = jobs.send("a", Support::keep);
      drain(jobs, (text, running) -> value);
      assertContains(deathOf(job), "invalid_result:", "join()");
    }
    var wrapped = jobs.send("a", Support::keep);
    jobs.work((text, running) -> text, o -> o.untilEmpty().middleware((running, next) -> open));
    assertContains(deathOf(wrapped), "invalid_result:", "join()");
    var finished = jobs.send("a", Support::keep);
    drain(jobs, (text, running) -> List.of(CompletableFuture.completedFuture("a")));
    assertEquals(JobStatus.State.DONE, finished.status().state());
  }

  @Test
  void jobChoosesItsNextAttempt(FastQueue client) {
    var jobs = client.textQueue("jobs").create();
    var sent = jobs.sendMany(List.of("give up", "snooze", "retry"), Support::keep);
    drain(
        jobs,
        (text, running) -> {
          Duration hour = Duration.ofHours(1);
          throw switch (text) {
            case "give up" -> new ExecutionException(new GiveUp("out_of_stock: 7"));
            case "snooze" -> new RetryAfter(hour);
            default -> new RetryAfter(hour, "busy");
          };
        });
    assertEquals("out_of_stock: 7", deathOf(sent.get(0)));
    assertEquals(List.of(State.DELAYED, 0, List.of()), summary(sent.get(1)));
    assertEquals(List.of(State.DELAYED, 1, List.of("busy")), summary(sent.get(2)));
  }

  @Test
  void middlewareRunsFromOutsideIn(FastQueue client) {
    var jobs = client.textQueue("jobs").create();
    var job = jobs.send("a", Support::keep);
    new Worker()
        .untilEmpty()
        .middleware((running, next) -> "outer(" + next.call() + ")")
        .add(
            jobs,
            (text, running) -> text,
            o -> o.middleware((running, next) -> "inner(" + next.call() + ")"))
        .run();
    assertEquals("outer(inner(a))", job.result(PATIENCE));
  }

  @Test
  void returnedVerdictDoesNotFinishTheJob(FastQueue client) {
    var jobs = client.queue("jobs", String.class).create();
    var job = jobs.send("a");
    new Worker().untilEmpty().add(jobs, (text, running) -> new GiveUp("no")).run();
    assertEquals(State.DEAD, job.status().state());
  }

  @Test
  void onlyTheLastRunInsideMiddlewareSendsFollowUps(FastQueue client) {
    var jobs = client.textQueue("jobs");
    var runs = new AtomicInteger();
    Handler<String, String> handler =
        (text, job) -> {
          job.send(jobs, "run " + runs.incrementAndGet());
          return text;
        };
    Middleware twice =
        (job, next) -> {
          job.send(jobs, "own");
          next.call();
          return next.call();
        };
    var sent = TestRun.of(jobs, handler).middleware(twice).run("a").followUps();
    assertEquals(List.of("own", "run 2"), sent.stream().map(TestRun.Sent::data).toList());
  }

  @Test
  void jobsRunTogetherInThreadsOfTheFactory(FastQueue client) {
    var jobs = client.textQueue("jobs").create();
    var sent = jobs.sendMany(List.of("a", "b", "c"), Support::keep);
    var together = new CountDownLatch(3);
    jobs.work(
        (text, running) -> {
          together.countDown();
          return together.await(PATIENCE.toSeconds(), TimeUnit.SECONDS)
              + " "
              + Thread.currentThread().getName();
        },
        o -> o.concurrency(3).untilEmpty().threadFactory(task -> new Thread(task, "own")));
    sent.forEach(job -> assertEquals("true own", job.result(PATIENCE)));
  }

  @Test
  void stepsSignalsAndChildrenKeepTheirTypes(FastQueue client) {
    var widths = client.queue("widths", Image.class, Integer.class).create();
    var albums = client.queue("albums", String.class, String.class).create();
    var loads = new AtomicInteger();
    var job = albums.send("a.png", Support::keep);
    job.signal("cover", new Image("b.png", 2));
    var worker =
        new Worker()
            .add(widths, (image, running) -> image.width())
            .add(
                albums,
                (name, running) -> {
                  List<Image> images =
                      running.step(
                          "load",
                          new TypeRef<List<Image>>() {},
                          () -> List.of(new Image(name, loads.incrementAndGet())));
                  Image cover = running.waitFor("cover", Image.class, null);
                  return running
                      .callMany("measure", widths, List.of(images.get(0), cover))
                      .toString();
                });
    try (worker) {
      worker.start();
      assertEquals("[1, 2]", job.result(PATIENCE));
    }
    assertEquals(1, loads.get());
    assertEquals(
        List.of("signal", "step", "call", "child", "child"),
        job.status().steps().stream().map(StepEntry::kind).toList());
  }

  @Test
  void checkOfAFrameworkRejectsAStep(FastQueue client) {
    var jobs = client.queue("jobs", String.class).create();
    var job = jobs.send("a", Support::keep);
    jobs.work(
        (text, running) -> running.step("pay", String.class, () -> text),
        o ->
            o.untilEmpty()
                .beforeStep(() -> {
                  throw new IllegalStateException("a transaction is open");
                }));
    assertEquals("invalid_step: step \"pay\" cannot begin: a transaction is open", deathOf(job));
  }

  @Test
  void workerEndsWithItsQueue(FastQueue client) {
    var jobs = client.textQueue("jobs").create();
    try (var worker = new Worker().add(jobs, (text, running) -> text).start()) {
      assertTrue(worker.isConnected());
      jobs.delete();
      assertFails(
          ExecutionException.class,
          () -> worker.ended().get(PATIENCE.toSeconds(), TimeUnit.SECONDS),
          "Queue \"jobs\" not found");
      assertFalse(worker.isRunning());
    }
  }

  private static List<Object> summary(JobHandle<?> job) {
    JobStatus status = job.status();
    return List.of(status.state(), status.attempts(), status.errors());
  }

  private static int descend(int depth) {
    return depth < 0 ? 0 : descend(depth + 1) + 1;
  }
}
