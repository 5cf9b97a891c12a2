package com.github.fastqueue;

import static com.github.fastqueue.Support.deathOf;
import static com.github.fastqueue.Support.until;
import static org.junit.jupiter.api.Assertions.assertEquals;

import com.github.fastqueue.internal.util.Fields;
import com.github.fastqueue.internal.worker.IsolationGate;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/** A handler pauses its queue or group. */
@ExtendWith(FastQueueExtension.class)
@SuppressWarnings("try")
class PauseTest {
  private static final Duration HOUR = Duration.ofHours(1);

  private static RetryAfter limited() {
    return new RetryAfter(HOUR, "rate_limited");
  }

  static long count(JobQueue<?, ?> queue, String name) {
    return Fields.of(queue.details()).number(name);
  }

  @Test
  void prefetchedJobsReturnAndRunAfterTheResume(FastQueue client) throws Exception {
    var jobs = client.textQueue("jobs").create(s -> s.maxAttempts(2));
    jobs.sendMany(Collections.nCopies(1000, "ask"));
    var calls = new AtomicInteger();
    var pausedAt = new AtomicInteger();
    Handler<String, String> handler =
        (text, job) -> {
          if (calls.incrementAndGet() % 10 == 0 && pausedAt.get() == 0 && hasPrefetched()) {
            pausedAt.set(calls.get());
            throw limited().pauseQueue();
          }
          return "";
        };
    try (var worker = new Worker().add(jobs, handler).start()) {
      until("the pause", () -> count(jobs, "delayed") == 1 && count(jobs, "leased") == 0);
      assertEquals(pausedAt.get(), calls.get());
      jobs.update(s -> s.liftPauses(true));
      until("the others have run", () -> calls.get() == 1000);
    }
  }

  private static boolean hasPrefetched() {
    synchronized (IsolationGate.GATE) {
      return IsolationGate.GATE.members.stream().anyMatch(slots -> slots.ownRoom().free() < 0);
    }
  }

  @Test
  void otherGroupsGoOn(FastQueue client) throws Exception {
    var jobs = client.textQueue("jobs").create();
    jobs.sendMany(Collections.nCopies(10, "limited"), o -> o.group("a"));
    jobs.sendMany(Collections.nCopies(10, "fine"), o -> o.group("b"));
    var calls = new CopyOnWriteArrayList<String>();
    Handler<String, String> handler =
        (text, job) -> {
          calls.add(text);
          if (text.equals("limited")) {
            throw new RetryAfter(HOUR).pauseGroup();
          }
          return "";
        };
    try (var worker = new Worker().add(jobs, handler).start()) {
      until("the other group is done", () -> Collections.frequency(calls, "fine") == 10);
    }
    assertEquals(1, Collections.frequency(calls, "limited"));
    assertEquals(1, count(jobs, "paused_groups"));
  }

  @Test
  void pauseSurvivesEachWayInWhichALastAttemptEnds(FastQueue client) {
    Job.Action ask =
        () -> {
          throw limited().pauseQueue();
        };
    Job.Action askLate =
        () -> {
          try {
            new CountDownLatch(1).await();
          } catch (InterruptedException e) {
            throw new RetryAfter(HOUR).pauseQueue();
          }
        };
    Map<String, Handler.WithoutResult<String>> ways =
        Map.of(
            "plain", (text, job) -> ask.run(),
            "cause",
                (text, job) -> {
                  throw new GiveUp(limited().pauseQueue());
                },
            "suppressed",
                (text, job) -> {
                  try (AutoCloseable last = ask::run) {
                    throw new GiveUp("first");
                  }
                },
            "step", (text, job) -> job.step("ask", ask),
            "timeout",
                (text, job) -> job.step("ask", askLate, o -> o.timeout(Duration.ofMillis(1))));
    ways.forEach((name, handler) -> {
      var jobs = client.textQueue(name).create(s -> s.maxAttempts(1));
      var job = jobs.send("ask", Support::keep);
      try (var worker = new Worker().add(jobs, Handler.of(handler)).start()) {
        deathOf(job);
      }
      assertEquals(
          Optional.of(job.id()),
          Fields.of(jobs.details()).part("pause").map(p -> p.text("job")),
          name);
    });
  }

  @Test
  void missingGroupStaleReceiptAndAYearAreSafe(FastQueue client) throws Exception {
    var jobs = client.textQueue("jobs").create();
    jobs.send("no group");
    List.of("stale", "year").forEach(text -> jobs.send(text, o -> o.group(text)));
    Handler<String, String> handler =
        (text, job) -> {
          if (text.equals("stale")) {
            jobs.job(job.id()).cancel();
          }
          var retry = new RetryAfter(Duration.ofDays(365));
          throw text.equals("no group") ? retry.pauseGroup() : retry.pauseQueue();
        };
    try (var warnings = new Warnings();
        var worker = new Worker().add(jobs, handler).start()) {
      until("the last job has run", () -> count(jobs, "delayed") == 2);
      assertEquals(1, warnings.with("pause_shortened").size());
    }
  }

  @Test
  void runWithoutANodeShowsThePause(FastQueue client) {
    var run =
        TestRun.of(
            client.textQueue("jobs"),
            (text, job) -> {
              throw text.isEmpty() ? limited() : limited().pauseGroup();
            });
    assertEquals(Optional.of("group"), run.run("ask").pause());
    assertEquals(Optional.empty(), run.run("").pause());
  }
}
