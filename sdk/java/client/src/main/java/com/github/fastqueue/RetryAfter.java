package com.github.fastqueue;

import java.time.Duration;
import java.util.Collections;
import java.util.List;

/** Throw it to run the job again after a delay. A negative delay means now. */
public class RetryAfter extends RuntimeException {
  private static final Duration LONGEST = Duration.ofDays(3650);

  private final Duration delay;
  String pauseScope; // "queue", "group" or null

  /** Snoozes. The attempt does not count, so {@code maxAttempts} never ends such a job. */
  public RetryAfter(Duration delay) {
    this(delay, null, null);
  }

  /** Fails the attempt with a reason. */
  public RetryAfter(Duration delay, String reason) {
    this(delay, reason, null);
  }

  /** Fails the attempt because of an error. */
  public RetryAfter(Duration delay, Throwable reason) {
    this(delay, null, reason);
  }

  private RetryAfter(Duration delay, String reason, Throwable cause) {
    super(reason, cause);
    this.delay = delay.isNegative() ? Duration.ZERO : Collections.min(List.of(delay, LONGEST));
  }

  /** Returns the time until the next attempt. */
  public Duration delay() {
    return pauseScope != null && delay.isZero() ? Duration.ofSeconds(1) : delay;
  }

  /** Also stops the deliveries of the job's queue for the delay, from a second to a day. */
  public RetryAfter pauseQueue() {
    pauseScope = "queue";
    return this;
  }

  /** Like {@link #pauseQueue}, for the job's group. The jobs without a group count as one. */
  public RetryAfter pauseGroup() {
    pauseScope = "group";
    return this;
  }

  boolean isSnooze() {
    return getMessage() == null && getCause() == null;
  }
}
