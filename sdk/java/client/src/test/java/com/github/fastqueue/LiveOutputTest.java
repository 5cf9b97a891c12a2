package com.github.fastqueue;

import static com.github.fastqueue.Support.PATIENCE;
import static com.github.fastqueue.Support.assertFails;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.github.fastqueue.internal.util.Text;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import org.junit.jupiter.api.Test;

/** A handler writes output, and a handle follows it. */
class LiveOutputTest extends WorkflowFixture {
  private final CountDownLatch released = new CountDownLatch(1);

  @Test
  void readerFollowsARunningJobAndCanContinueLater() {
    var job =
        run((text, running) -> {
          running.output("first\n");
          released.await();
          running.output("last \ud800 😀");
          return text;
        });
    OutputChunk first = job.output(0, PATIENCE).iterator().next();
    assertEquals(new OutputChunk(1, 0, "first\n", first.end()), first);
    var silent = job.output(first.end(), Duration.ofMillis(100)).iterator();
    assertThrows(FastQueueException.WaitTimeout.class, silent::hasNext);
    released.countDown();
    assertEquals(Map.of(1, "last \ufffd 😀"), byAttempt(job.output(first.end(), PATIENCE)));
    assertEquals(Map.of(1, "first\nlast \ufffd 😀"), byAttempt(job.output()));
  }

  @Test
  void outputOfEachFailedAttemptStaysWithADeadJob() {
    var job =
        run((text, running) -> {
          running.output("run " + runs.incrementAndGet());
          throw new IOException("red");
        });
    assertEquals(Map.of(1, "run 1", 2, "run 2", 3, "run 3"), byAttempt(job.output(0, PATIENCE)));
  }

  @Test
  void replayRepeatsNoLineWithOrWithoutANode() throws InterruptedException {
    var job = run(this::workflow);
    untilWaiting(job, "approval");
    job.signal("approval", "yes");
    assertEquals(Map.of(1, "abcdefg"), byAttempt(job.output(0, PATIENCE)));
    assertEquals(
        "abcdefg", TestRun.of(jobs, this::workflow).signal("approval", "yes").run("a").output());
  }

  @Test
  void signalThatOnlyWaitsToBeReadMutesNothing() {
    var job = jobs.send("a", Support::keep);
    job.signal("approval", "yes");
    worker.add(jobs, this::workflow).start();
    assertEquals(Map.of(1, "abcdefg"), byAttempt(job.output(0, PATIENCE)));
  }

  @Test
  void floodIsCountedAsMissing() {
    var job =
        run((text, running) -> {
          running.output("€".repeat(1_000_000) + "last");
          return text;
        });
    var chunks = new ArrayList<OutputChunk>();
    job.output(0, PATIENCE).forEach(chunks::add);
    assertEquals(
        3_000_004, chunks.stream().mapToLong(c -> c.missing() + Text.size(c.text())).sum());
    assertTrue(chunks.get(0).missing() > 0);
    assertTrue(byAttempt(chunks).get(1).endsWith("€last"));
  }

  @Test
  void timeoutAlsoEndsTheLoopOverAJobThatNeverPauses() {
    var job =
        run((text, running) -> {
          while (true) {
            running.output("more\n");
            running.sleep(Duration.ofMillis(1));
          }
        });
    assertThrows(
        FastQueueException.WaitTimeout.class,
        () -> byAttempt(job.output(0, Duration.ofSeconds(1))));
    job.cancel();
    byAttempt(job.output(0, PATIENCE)); // a cancel ends the loop without an error
  }

  @Test
  void outputAfterTheHandlerIsDropped() {
    var ended = new CompletableFuture<Job>();
    var job = run((text, running) -> String.valueOf(ended.complete(running)));
    assertFalse(job.output(0, PATIENCE).iterator().hasNext());
    ended.join().output("late");
    assertNull(ended.join().run.output);
  }

  @Test
  void followingNeedsAKeptJob() {
    var job = jobs.send("a");
    assertFails(FastQueueException.class, () -> byAttempt(job.output(0, PATIENCE)), "with keep");
  }

  @Test
  void growingProgressKeepsItsEnd() {
    Handler<String, String> handler =
        Handler.of((text, job) -> job.progress("😀".repeat(1000) + "end"));
    assertEquals(List.of("😀".repeat(255) + "end"), TestRun.of(jobs, handler).run("a").progress());
  }

  private String workflow(String text, Job job) {
    job.output("a");
    job.step("one", () -> job.output("b"));
    job.output("c");
    job.step("two", () -> job.output("d"));
    job.output("e");
    job.wait("pause", Duration.ZERO);
    job.output("f");
    job.waitFor("approval", String.class, null);
    job.output("g");
    return text;
  }

  private static Map<Integer, String> byAttempt(Iterable<OutputChunk> chunks) {
    var texts = new TreeMap<Integer, String>();
    chunks.forEach(chunk -> texts.merge(chunk.attempt(), chunk.text(), String::concat));
    return texts;
  }
}
