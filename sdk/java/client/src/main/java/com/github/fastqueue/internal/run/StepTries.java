package com.github.fastqueue.internal.run;

import com.github.fastqueue.Job;
import com.github.fastqueue.internal.util.Fields;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * Counts the tries of one unsaved step. The cluster stores the counter before the function runs, so
 * a crash counts, and the failure of another step does not. Methods that write return null, or how
 * the run must end. Only the step's thread uses this object.
 */
final class StepTries {
  /** Begin the errors of attempts in which no failure can be saved. */
  private static final List<String> CUT_OFF =
      List.of("lease_expired", "time_limit:", "process_died", Cancellation.TIME_LIMIT);

  private final JobRun job;
  private final String name;
  private final int attempts;
  private int count;
  private boolean canTakeBack;
  private String keptFailure;

  /** The counter is that of the delivery, or null. With 0 attempts, nothing is counted. */
  StepTries(JobRun job, String name, int attempts, Fields counter) {
    this.job = job;
    this.name = name;
    this.attempts = attempts;
    if (counter != null) {
      count = counter.count("Count");
      keptFailure = counter.optional("Error").orElse(null);
    }
  }

  /** Returns the last failure of a step that must not run again, or null. */
  String earlierFailure() {
    if (keptFailure != null || attempts == 0) {
      return keptFailure;
    }
    if (count >= attempts) {
      return cutOff()
          .orElse(
              ("attempts_used: step \"%s\" has used %s of %s attempts,"
                      + " and the last one has ended without a result")
                  .formatted(name, count, attempts));
    }
    // Another cut-off in the job's last attempt would leave no run for a compensation.
    boolean isLastChance = count > 0 && job.lastAttempt();
    boolean mayBeOver = (usesJobAttempts() || isLastChance) && job.attempt() > attempts;
    return mayBeOver ? cutOff().orElse(null) : null;
  }

  boolean needsCounter() {
    return attempts > 0;
  }

  Flow.End begin(RollbackOptions options, Map<String, Object> replayTime) {
    var counter = new LinkedHashMap<String, Object>(replayTime);
    counter.put("Name", name);
    if (!needsCounter()) {
      return options.isUsed() ? job.host.saveOptions(job, counter, options) : writeCount();
    }
    count++;
    counter.put("Count", count);
    counter.put("Attempts", attempts);
    Flow.End end = options.isUsed() ? job.host.saveOptions(job, counter, options) : writeCount();
    canTakeBack = end == null;
    return end;
  }

  /** Uncounts a try that has not begun, or has ended without a failure of its own. */
  Flow.End takeBack() {
    if (!canTakeBack) {
      return null;
    }
    canTakeBack = false;
    count--;
    return writeCount();
  }

  /** Keeps a later run from taking a cancelled step for a new one, or from waiting for it. */
  Flow.End recordCancel() {
    count = needsCounter() ? count : 1;
    return count == 0
        ? null
        : job.host.saveTry(job, Map.of("Name", name, "Count", count, "Cancelled", true), false);
  }

  boolean wasCancelled() {
    return !needsCounter() && count > 0 && keptFailure == null;
  }

  boolean isLast() {
    int used = usesJobAttempts() ? Math.max(count, job.attempt()) : count;
    return job.lastAttempt() || (attempts > 0 && used >= attempts);
  }

  /** Reports whether the step has given up in an earlier run, which could not save that. */
  boolean hasKeptDecision() {
    return keptFailure != null && count == 0;
  }

  /**
   * Stores a last failure that cannot be saved yet, so that no later run repeats the step. A
   * counter has no field Technical, but its count no longer matters, so 0 stands for a decision.
   */
  Flow.End keepFailure(String error, boolean isTechnical, boolean isUnexpected) {
    if (keptFailure != null) {
      return null;
    }
    int kept = isTechnical ? Math.max(count, 1) : 0;
    var counter = Map.<String, Object>of("Name", name, "Count", kept, "Error", error);
    Flow.End end = job.host.saveTry(job, counter, isUnexpected);
    if (end == null) {
      canTakeBack = false;
    }
    return end;
  }

  private Flow.End writeCount() {
    var counter = new LinkedHashMap<String, Object>(Map.of("Name", name, "Count", count));
    if (needsCounter()) {
      counter.put("Attempts", attempts);
    }
    return job.host.saveTry(job, counter, false);
  }

  /** Reports whether nobody has counted some tries. A saved step resets the job's attempts. */
  private boolean usesJobAttempts() {
    return job.message.flag("Uncounted");
  }

  private Optional<String> cutOff() {
    List<Job.Failure> failures = job.view.failures();
    String newest = failures.isEmpty() ? "" : failures.get(failures.size() - 1).error();
    return CUT_OFF.stream().anyMatch(newest::startsWith) ? Optional.of(newest) : Optional.empty();
  }
}
