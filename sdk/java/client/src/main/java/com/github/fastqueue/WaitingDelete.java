package com.github.fastqueue;

import java.util.Map;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.Consumer;

/**
 * Repeats a delete or call until the jobs that it sends have room, and renews the lease. It belongs
 * to the loop.
 */
final class WaitingDelete {
  private static final double LONGEST_PAUSE = 5;
  private static final double LOG_PAUSE = 60;

  boolean isPaused;

  private final Job job;
  private final Ending ending;
  private final Receipts receipts;
  private final Consumer<FastQueueException> done;
  private boolean overflows;
  private double pause = 0.1;
  private double repeatAt = Clock.NEVER;
  private double renewAt = Clock.NEVER;
  private double logAt = Clock.LONG_AGO;
  private String progress = "";

  WaitingDelete(Job job, Ending ending, Receipts receipts, Consumer<FastQueueException> done) {
    this.job = job;
    this.ending = ending;
    this.receipts = receipts;
    this.done = done;
    this.overflows = ending.waitName() == null && !ending.sends().isEmpty();
  }

  void repeat() {
    isPaused = false;
    receipts.settle(job, overflows ? ending.with(Map.of("Overflow", true)) : ending, this::deleted);
  }

  void check(double now) {
    if (now >= renewAt) {
      renewAt = now + receipts.visibility / 3.0;
      // The next delete shows whether the job is gone.
      receipts.renew(job, Map.of("Progress", progress), now + Receipts.SETTLE_TIME, error -> {});
    }
    if (isPaused && now >= repeatAt) {
      repeat();
    }
  }

  private void deleted(FastQueueException error) {
    if (error != null && overflows && error.is("upgrade_unfinished")) { // the field needs level 3
      overflows = false;
      repeat();
    } else if (error != null && Rejection.needsRoom(error)) {
      pause(new Rejection(ending, error).obstacle());
    } else {
      done.accept(error);
    }
  }

  private void pause(String obstacle) {
    double now = Clock.now();
    String stored = ending.sends().isEmpty() ? "result" : "follow-up jobs";
    String text =
        ending.waitName() == null
            ? "finished, and waits for room for its " + stored + " in " + obstacle
            : "reached "
                + ending.waitName()
                + ", and waits for room for its children in "
                + obstacle;
    if (now >= logAt) {
      renewAt = now;
      logAt = now + LOG_PAUSE;
      Log.warn(job + " has " + text);
    }
    progress = Text.cut(text, 1000);
    isPaused = true;
    repeatAt = now + pause * ThreadLocalRandom.current().nextDouble(0.8, 1.2);
    pause = Math.min(2 * pause, LONGEST_PAUSE);
  }
}
