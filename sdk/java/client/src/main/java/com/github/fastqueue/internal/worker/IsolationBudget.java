package com.github.fastqueue.internal.worker;

import com.github.fastqueue.internal.util.Clock;
import java.util.HashMap;
import java.util.Map;

/**
 * Decides when a job that must run alone may keep the other jobs of a process from beginning. It
 * earns that time while it waits. Times are seconds, and all libraries have the same numbers.
 */
final class IsolationBudget {
  private static final double SHARE = 12; // lone jobs get one part in so many
  private static final double ADVANCE = 6; // a new job counts as having waited this long
  private static final double IDLE_TIME = 0.9; // a process that was empty so long holds up no job
  private static final double LONGEST_DELAY = 15;
  private static final double RETURN_PAUSE = 0.05; // between the times at which jobs come back
  private static final double LONGEST_SPREAD = 900;
  private static final int MAX_REMEMBERED = 100_000;

  private final Map<String, Double> seen = new HashMap<>(); // when each job first arrived
  private double spent = Clock.LONG_AGO; // the time before it earns nothing
  private double failed; // the latest wait, if it was too short
  private double failedAt = Clock.LONG_AGO;
  private double ranAt = Clock.LONG_AGO; // when the latest lone job ended
  private double due = Clock.LONG_AGO; // of the latest postponed job

  /** Records the arrival of a job. Returns true for the first one. */
  boolean note(String id, double now) {
    if (seen.size() >= MAX_REMEMBERED) { // nothing removes the jobs that other workers have run
      seen.clear();
    }
    return seen.putIfAbsent(id, now) == null;
  }

  void forget(String id) {
    seen.remove(id);
  }

  /** Returns how long a job may hold up the others, or 0. In an empty process, oldest is NEVER. */
  double grant(String id, double now, double oldest, double emptySince) {
    double arrived = seen.getOrDefault(id, now);
    double start = Math.max(spent, arrived - ADVANCE);
    double needed = 0;
    if (oldest < Clock.NEVER) { // the running jobs may need about as long as the oldest has run
      needed = 1.25 * Math.max(now - oldest, arrived <= failedAt ? failed : 0);
    } else if (now - emptySince >= IDLE_TIME) {
      start = Math.min(start, now - ADVANCE);
    }
    double earned = (now - start) / SHARE;
    if (earned <= needed) {
      return 0;
    }
    spent = start;
    return earned;
  }

  /** Records how long the other jobs were held up after a grant. */
  void spend(double now, double took, boolean hasRun) {
    spent += SHARE * took;
    failed = hasRun ? 0 : took;
    if (hasRun) {
      ranAt = now;
    } else {
      failedAt = now;
    }
  }

  /** Returns how long a postponed job stays in its queue. */
  int delay(String id, double now) {
    due = Math.min(Math.max(due, now) + RETURN_PAUSE, now + LONGEST_SPREAD);
    double waited = now - Math.max(seen.getOrDefault(id, now), ranAt);
    return (int) Math.max(Math.max(1, Math.min(waited / 4, LONGEST_DELAY)), due - now);
  }

  /** Returns how long an empty process waits for a job that another worker may have taken. */
  double comebackTime() {
    return Math.max(2 * LONGEST_DELAY, failed);
  }
}
