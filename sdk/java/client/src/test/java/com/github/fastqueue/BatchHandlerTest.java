package com.github.fastqueue;

import static com.github.fastqueue.Support.PATIENCE;
import static com.github.fastqueue.Support.assertContains;
import static com.github.fastqueue.Support.assertFails;
import static com.github.fastqueue.Support.deathOf;
import static com.github.fastqueue.Support.until;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.github.fastqueue.FastQueueException.Invalid;
import com.github.fastqueue.JobStatus.State;
import com.github.fastqueue.internal.http.Request;
import com.github.fastqueue.internal.http.RetryingCall;
import com.github.fastqueue.internal.util.Fields;
import com.github.fastqueue.internal.worker.IsolationGate;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/** Several jobs run in one call, and each has its own end. */
@ExtendWith(FastQueueExtension.class)
@SuppressWarnings("try")
class BatchHandlerTest {
  private static final Duration SHORT = Duration.ofMillis(50);
  private static final Duration MINUTE = Duration.ofMinutes(1);

  private final List<List<Integer>> calls = new CopyOnWriteArrayList<>();
  private final CountDownLatch release = new CountDownLatch(1);
  private final FastQueue client;
  private final JobQueue<Integer, Integer> queue;

  BatchHandlerTest(FastQueue client) {
    this.client = client;
    queue = client.queue("numbers", Integer.class, Integer.class);
  }

  private List<JobHandle<Integer>> send(int count, int attempts) {
    queue.create(s -> s.maxAttempts(attempts).retryDelay(Duration.ZERO));
    return queue.sendMany(IntStream.range(0, count).boxed().toList(), Support::keep);
  }

  private Worker start(
      int size, Duration wait, BatchHandler<Integer> handler, Consumer<WorkOptions> options) {
    BatchHandler<Integer> recorded =
        (data, jobs) -> {
          calls.add(data);
          return handler.handle(data, jobs);
        };
    return new Worker().addBatch(queue, size, wait, recorded, options).start();
  }

  private List<?> blocked(List<Integer> data, List<Job> unused) throws InterruptedException {
    release.await();
    return data;
  }

  private long count(String state) {
    return Fields.of(queue.details()).number(state);
  }

  private static int held() {
    synchronized (IsolationGate.GATE) {
      return IsolationGate.GATE.members.stream().mapToInt(slots -> slots.held).sum();
    }
  }

  @Test
  void backlogRunsInFullBatches() {
    var sent = send(2000, 3);
    start(100, SHORT, (data, jobs) -> data, WorkOptions::untilEmpty).ended().join();
    assertEquals(1234, sent.get(1234).result(PATIENCE));
    assertEquals(2000, calls.stream().mapToInt(List::size).sum());
    assertTrue(calls.stream().filter(call -> call.size() == 100).count() >= 0.9 * calls.size());
  }

  @Test
  void onlyThePoisonJobDies() {
    var sent = send(300, 3);
    BatchHandler<Integer> handler =
        (data, jobs) -> {
          if (data.contains(7)) {
            throw new GiveUp("poison");
          }
          return null;
        };
    start(100, SHORT, handler, WorkOptions::untilEmpty).ended().join();
    assertEquals("poison", deathOf(sent.get(7)));
    assertEquals(1, count("dead"));
    var sizes = calls.stream().filter(call -> call.contains(7)).map(List::size).toList();
    assertTrue(sizes.get(0) > 25 && sizes.get(1) <= 25 && sizes.get(2) == 1, sizes::toString);
  }

  @Test
  void eachJobHasItsOwnEnd() {
    var sent = send(4, 1);
    var unreadable = client.textQueue("numbers").send("{", Support::keep);
    var next = client.textQueue("next").create();
    BatchHandler<Integer> handler =
        (data, jobs) -> {
          jobs.forEach(job -> job.send(next, "follow-up"));
          var snooze = new RetryAfter(Duration.ofHours(1));
          return List.of(10, new GiveUp("bad"), snooze, new CompletableFuture<>());
        };
    start(5, MINUTE, handler, WorkOptions::untilEmpty).ended().join();
    assertEquals(10, sent.get(0).result(PATIENCE));
    assertEquals("bad", deathOf(sent.get(1)));
    assertEquals(State.DELAYED, sent.get(2).status().state());
    assertContains(deathOf(sent.get(3)), "invalid_result");
    assertContains(deathOf(unreadable), "invalid_payload");
    assertEquals(1, Fields.of(next.details()).number("ready"));
  }

  @Test
  void mistakesOfTheHandlerFailAllJobs() {
    Map<String, BatchHandler<Integer>> mistakes =
        Map.of(
            "1 results for 2 jobs", (data, jobs) -> List.of(1),
            "UnsupportedOperation",
                (data, jobs) -> {
                  Collections.reverse(data);
                  return data;
                },
            "invalid_step:",
                (data, jobs) -> List.of(jobs.get(0).step("one", Integer.class, () -> 1), 2),
            "batch", (data, jobs) -> jobs.get(1).restart(1));
    mistakes.forEach((reason, handler) -> {
      var outcomes = TestRun.runBatch(queue, handler, List.of(1, 2));
      assertEquals(2, outcomes.size());
      outcomes.forEach(one -> assertContains(one.error().orElseThrow().toString(), reason));
    });
    assertEquals(2, TestRun.runBatch(queue, (data, jobs) -> data, List.of(1, 2)).get(1).result());
  }

  @Test
  void badOptionsAreRejected() {
    BatchHandler<Integer> none = (data, jobs) -> null;
    assertFails(Invalid.class, () -> start(0, SHORT, none, o -> {}), "batch size");
    assertFails(Invalid.class, () -> start(1001, SHORT, none, o -> {}), "batch size");
    assertFails(Invalid.class, () -> start(2, SHORT.negated(), none, o -> {}), "batch wait");
    assertFails(Invalid.class, () -> start(2, MINUTE.plus(SHORT), none, o -> {}), "batch wait");
    assertFails(Invalid.class, () -> start(1000, SHORT, none, o -> o.concurrency(100)), "to 99");
    assertFails(
        Invalid.class,
        () -> start(2, SHORT, none, o -> o.middleware((job, next) -> next.call())),
        "Middleware");
    queue.create(s -> s.fifo(true));
    assertFails(Invalid.class, () -> start(2, SHORT, none, o -> {}), "FIFO");
  }

  @Test
  void limitsBelowTheSizeCauseWarnings() {
    var limited = client.textQueue("limited").create(s -> s.maxAttempts(1).maxLeased(5));
    try (var warnings = new Warnings()) {
      new Worker().addBatch(limited, 6, SHORT, (data, jobs) -> null, o -> {}).start().close();
      assertEquals(2, warnings.with("of the queue limited").size());
    }
  }

  @Test
  void limitsOfTheLimiterCauseWarnings() {
    client.textQueue("api").create(s -> s.limiter(true).maxLeased(5).maxPerSecond(24));
    var member = client.textQueue("member").create(s -> s.limitedBy("api"));
    try (var warnings = new Warnings()) {
      var wait = Duration.ofMillis(500);
      new Worker().addBatch(member, 20, wait, (data, jobs) -> null, o -> {}).start().close();
      assertEquals(2, warnings.with("of the limiter api").size());
    }
  }

  @Test
  void thrownPauseReachesAllGroups() throws Exception {
    queue.create();
    List.of("a", "b", "c").forEach(group -> queue.send(1, o -> o.group(group)));
    BatchHandler<Integer> handler =
        (data, jobs) -> {
          throw new RetryAfter(Duration.ofHours(1)).pauseGroup();
        };
    try (var worker = start(3, MINUTE, handler, o -> {})) {
      until("all are delayed", () -> count("delayed") == 3);
      assertEquals(3, count("paused_groups"));
    }
  }

  @Test
  void timeLimitInterruptsTheCall() {
    var sent = send(2, 1);
    try (var worker = start(2, MINUTE, this::blocked, o -> o.timeLimit(Duration.ofMillis(500)))) {
      sent.forEach(job -> assertContains(deathOf(job), "time_limit", "InterruptedException"));
    }
  }

  @Test
  @Tag("slow")
  void shutdownRunsTheOpenBatchWithoutItsCancelledJob() throws Exception {
    var sent = send(3, 3);
    try (var worker = start(10, MINUTE, (data, jobs) -> data, o -> {})) {
      until("the jobs wait", () -> held() == 3);
      sent.get(1).cancel();
      until("the worker knows", () -> held() == 2);
    }
    assertEquals(List.of(List.of(0, 2)), calls);
    assertEquals(State.DONE, sent.get(2).status().state());
  }

  @Test
  @Tag("slow")
  void onlyTheLastCancelInterruptsTheCall() throws Exception {
    var sent = send(2, 3);
    var cancelled = new CompletableFuture<Long>();
    BatchHandler<Integer> handler =
        (data, jobs) -> {
          try {
            sent.get(0).cancel();
            until("one job is gone", () -> held() == 1);
            jobs.get(0).check(); // must not throw while the other job still runs
            sent.get(1).cancel();
            return blocked(data, jobs);
          } finally {
            cancelled.complete(jobs.stream().filter(Job::cancelled).count());
          }
        };
    try (var worker = start(2, MINUTE, handler, o -> {})) {
      until("the call has ended", cancelled::isDone);
      assertEquals(2, cancelled.join());
    }
  }

  @Test
  @Tag("slow")
  void busyWorkerKeepsOneFurtherBatchAcrossLeasesAndConnections(TestNode node) throws Exception {
    var sent = send(50, 3);
    try (var proxy = new SlowProxy(node, Duration.ZERO)) {
      var remote =
          FastQueue.create(o -> o.url(proxy.url()).apiKey(node.apiKey()))
              .queue("numbers", Integer.class, Integer.class);
      Consumer<WorkOptions> options = o -> o.visibilityTimeout(Duration.ofSeconds(6));
      try (var worker =
          new Worker()
              .concurrency(1)
              .addBatch(remote, 10, MINUTE, this::blocked, options)
              .start()) {
        until("the worker is full", () -> held() == 30);
        proxy.dropConnections();
        Thread.sleep(7000); // outlasts the first leases
        assertEquals(30, count("leased"));
        release.countDown();
        for (var job : sent) {
          job.result(PATIENCE);
          assertEquals(List.of(), job.status().errors());
        }
      }
    }
  }

  @Test
  @Tag("slow")
  void lastAttemptsAfterACrashRunAlone() {
    var sent = send(3, 2);
    var receive =
        Map.of("Action", "ReceiveMessage", "MaxNumberOfMessages", 3, "VisibilityTimeout", 1);
    new RetryingCall(
            client.api,
            new Request("POST", queue.ref.path(), receive, Request.Effect.REPEATABLE, "Messages"))
        .run();
    BatchHandler<Integer> handler =
        (data, jobs) -> {
          synchronized (IsolationGate.GATE) {
            return List.of(jobs.get(0).run.message.has("Alone") ? IsolationGate.GATE.running : 0);
          }
        };
    try (var worker = start(100, MINUTE, handler, o -> {})) {
      sent.forEach(job -> assertEquals(1, job.result(PATIENCE)));
    }
  }

  @Test
  @Tag("slow")
  void drainReturnsRunningAndWaitingJobsWithoutAnAttempt() throws Exception {
    send(4, 1);
    try (var worker = start(2, MINUTE, this::blocked, o -> o.concurrency(1).drainTime(SHORT))) {
      until("one batch runs", () -> calls.size() == 1 && held() == 4);
    }
    assertEquals(4, count("ready"));
  }
}
