package com.github.fastqueue;

import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.github.fastqueue.internal.http.QueueRef;
import com.github.fastqueue.internal.util.Clock;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import org.junit.jupiter.api.function.Executable;

/** What several tests need. */
public final class Support {
  /** Limits each wait, also on a busy machine. */
  static final Duration PATIENCE = Duration.ofSeconds(60);

  record Image(String name, int width) {}

  private Support() {}

  /** Lets the tests of the internal packages reach what is behind a queue. */
  public static <I, O> QueueRef<I, O> refOf(JobQueue<I, O> queue) {
    return queue.ref;
  }

  static void keep(SendOptions options) {
    options.keep(Duration.ofHours(1));
  }

  static void until(String what, BooleanSupplier isTrue) throws InterruptedException {
    double deadline = Clock.now() + PATIENCE.toSeconds();
    while (!isTrue.getAsBoolean()) {
      assertTrue(Clock.now() < deadline, "waited in vain until " + what);
      TimeUnit.MILLISECONDS.sleep(10);
    }
  }

  /** Runs the ready jobs of a queue. */
  static <I, O> void drain(JobQueue<I, O> queue, Handler<I, O> handler) {
    queue.work(handler, WorkOptions::untilEmpty);
  }

  /** Waits until a kept job is dead, and returns why. */
  static String deathOf(JobHandle<?> job) {
    var failed = assertThrows(FastQueueException.JobFailed.class, () -> job.result(PATIENCE));
    return failed.job().reason().orElseThrow();
  }

  static void assertContains(String text, String... parts) {
    for (String part : parts) {
      assertTrue(text.contains(part), () -> "\"" + part + "\" is not in: " + text);
    }
  }

  /** Expects an exception whose message has some parts. */
  public static <T extends Throwable> T assertFails(
      Class<T> type, Executable call, String... parts) {
    T error = assertThrows(type, call);
    assertContains(error.getMessage(), parts);
    return error;
  }
}
