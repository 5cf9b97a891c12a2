package com.github.fastqueue.internal.worker;

import com.github.fastqueue.internal.run.JobRun;
import com.github.fastqueue.internal.util.Clock;

/**
 * A job that a worker holds, with the times at which it must renew, report or give up. The monitor
 * of {@link IsolationGate} guards the fields.
 */
final class Lease {
  final JobRun job;
  final boolean isLast;
  final boolean isAlone;
  final int retries;
  double since; // when it began to wait for a thread
  double leased; // the latest start of its lease; NEVER: the lease is lost
  double renewAt; // NEVER: a renewal is under way
  double began = Clock.NEVER;
  double giveUpAt = Clock.NEVER;
  double reported = Clock.LONG_AGO;
  String shown = ""; // the progress that the cluster has
  boolean isOver; // the handler has returned, or the worker has given up on it

  Lease(JobRun job, double now, double leased, double renewAt) {
    this.job = job;
    this.isLast = job.message.has("Confirm");
    this.isAlone = job.message.has("Alone");
    this.retries = Math.max(job.attempt() - 1, 0);
    this.since = now;
    this.leased = leased;
    this.renewAt = renewAt;
  }

  boolean hasBegun() {
    return began < Clock.NEVER;
  }

  boolean isFresh(double now) {
    return now <= renewAt && renewAt < Clock.NEVER;
  }

  boolean isHeld() {
    return !isOver && leased < Clock.NEVER;
  }

  boolean hasProgressDue(double now) {
    return !job.progress.equals(shown) && now - reported >= 1;
  }

  void end(String cause, double giveUp) {
    giveUpAt = Math.min(giveUpAt, giveUp);
    job.cancellation.tell(cause);
  }
}
