package com.github.fastqueue.internal.worker;

import com.github.fastqueue.FastQueueException;
import com.github.fastqueue.internal.run.Ending;
import com.github.fastqueue.internal.run.JobRun;
import com.github.fastqueue.internal.stream.EventLoop;
import com.github.fastqueue.internal.util.Clock;
import java.util.Map;
import java.util.function.Consumer;

/**
 * Repeats a delete, call or restart until the jobs that it sends have a queue with room, and renews
 * the lease meanwhile. Only the {@link EventLoop} uses it.
 */
final class WaitingDelete {
  final SendRetries retries;
  boolean isPaused;

  private final JobRun job;
  private final Ending ending;
  private final LeaseOperations receipts;
  private final Consumer<FastQueueException> done;
  private double renewAt = Clock.NEVER;
  private String progress = "";
  private double triedAt;

  WaitingDelete(
      JobRun job, Ending ending, LeaseOperations receipts, Consumer<FastQueueException> done) {
    this.job = job;
    this.ending = ending;
    this.receipts = receipts;
    this.done = done;
    String reached = ending.waitName() == null ? "finished" : "reached " + ending.waitName();
    this.retries = new SendRetries(job, ending, reached);
  }

  void repeat() {
    triedAt = Clock.now();
    isPaused = false;
    if (ending.isRestart() && !progress.isEmpty()) { // a restart keeps the stored progress
      progress = job.progress;
      renew(triedAt);
    }
    // The text "waits for room" would otherwise stay while the children run.
    Ending next = progress.isEmpty() ? ending : ending.withProgress(job);
    boolean overflows = ending.waitName() == null && !ending.sends().isEmpty();
    receipts.settle(job, overflows ? next.with(Map.of("Overflow", true)) : next, this::deleted);
  }

  void check(double now) {
    if (now >= renewAt) {
      renew(now);
    }
    if (isPaused && now >= retries.repeatAt) {
      repeat();
    }
  }

  private void renew(double now) {
    renewAt = now + receipts.visibility / 3.0;
    // The next delete shows whether the job is gone.
    receipts.renew(
        job, Map.of("Progress", progress), now + LeaseOperations.SETTLE_TIME, this::renewed);
  }

  /** Ends the wait if the missing queue is the job's own. */
  private void renewed(FastQueueException error) {
    if (error != null && error.code().equals("queue_not_found")) {
      retries.giveUpOnQueue();
    }
  }

  private void deleted(FastQueueException error) {
    if (error != null && retries.plan(error, triedAt)) {
      isPaused = true;
      if (!progress.equals(retries.progress)) {
        progress = retries.progress;
        renewAt = Clock.now();
      }
    } else {
      done.accept(error);
    }
  }
}
