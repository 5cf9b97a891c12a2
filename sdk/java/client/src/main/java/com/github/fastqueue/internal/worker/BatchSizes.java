package com.github.fastqueue.internal.worker;

import com.github.fastqueue.internal.run.Ending;
import com.github.fastqueue.internal.util.Clock;
import com.github.fastqueue.internal.util.Fields;
import java.util.Collection;
import java.util.List;
import java.util.Objects;

/**
 * Chooses the sizes of the batches of one queue in one worker. The monitor of {@link IsolationGate}
 * guards the fields.
 *
 * <p>Each retry has a quarter of the size, which separates a bad job from the others. But after an
 * outage, the whole backlog would then run one job at a time. So four successful retry batches in a
 * row double the size of retry batches, and a failure takes that back.
 *
 * <p>A batch that exceeds a limit on tokens is snoozed each time. So five snoozes without a success
 * halve the largest size, and four successes double it again. A snooze counts only if the delay of
 * the previous one has passed. Otherwise, under a limit of three requests a minute, the rest of the
 * backlog would shrink the batches to single jobs within the first minute.
 */
final class BatchSizes {
  private static final int SUCCESSES_TO_DOUBLE = 4;
  private static final int SNOOZES_TO_HALVE = 5;
  private static final int MAX_DOUBLINGS = 10; // from 1 to the largest size of 1,000

  private final int full;
  private int doublings; // of retry batches
  private int halvings; // of all batches
  private int retrySuccesses;
  private int successes;
  private int snoozes;
  private double snoozeEnds = Clock.LONG_AGO;

  BatchSizes(int full) {
    this.full = full;
  }

  /** Returns the size of the largest batch that a job may join. */
  int of(Lease lease) {
    int largest = Math.max(full >> halvings, 1);
    if (lease.retries == 0) {
      return largest;
    }
    return lease.isLast ? 1 : Math.min(quartered(lease) << doublings, largest);
  }

  /** Reports whether a job is a retry whose batch has grown. Fresh jobs must not share its risk. */
  boolean hasGrown(Lease lease) {
    return lease.retries > 0 && doublings > 0;
  }

  /** Learns how a batch has ended. The ending of a job that has lost its lease is null. */
  void record(List<Lease> batch, Collection<Ending> all, double now) {
    List<Ending> endings = all.stream().filter(Objects::nonNull).toList();
    if (endings.isEmpty()) {
      return;
    }
    if (endings.stream().anyMatch(Ending::isDone)) {
      succeeded(batch.stream().anyMatch(lease -> lease.retries > 0));
    } else if (endings.stream().allMatch(Ending::isSnooze)) {
      snoozed(Fields.of(endings.get(0).fields()).count("DelaySeconds"), now);
    } else {
      doublings = 0;
      retrySuccesses = 0;
      successes = 0;
      snoozes = 0;
    }
  }

  private int quartered(Lease lease) {
    return (int) Math.max(full / Math.pow(4, lease.retries), 1);
  }

  private void succeeded(boolean isRetry) {
    snoozes = 0;
    successes++;
    if (successes == SUCCESSES_TO_DOUBLE) {
      successes = 0;
      halvings = Math.max(halvings - 1, 0);
    }
    retrySuccesses += isRetry ? 1 : 0;
    if (retrySuccesses == SUCCESSES_TO_DOUBLE) {
      retrySuccesses = 0;
      doublings = Math.min(doublings + 1, MAX_DOUBLINGS);
    }
  }

  private void snoozed(double delaySeconds, double now) {
    if (now < snoozeEnds) {
      return;
    }
    snoozeEnds = now + delaySeconds;
    snoozes++;
    if (snoozes == SNOOZES_TO_HALVE) {
      snoozes = 0;
      successes = 0;
      halvings += full >> halvings > 1 ? 1 : 0;
    }
  }
}
