package com.github.fastqueue.internal.run;

import com.github.fastqueue.internal.http.OutgoingMessage;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;

/**
 * What a running job needs from its surroundings, above all the saving of steps. A worker, the fake
 * cluster of a test and the replay of a deploy check implement it.
 */
public interface JobHost {
  /** Returns the setting of the queue, with 0 for no limit. */
  int maxAttempts();

  boolean isStopping(JobRun job);

  /**
   * Saves a step with its sends, and waits for that. Returns null, or how the run must end instead.
   */
  Flow.End save(
      JobRun job, Map<String, Object> step, List<OutgoingMessage> sends, boolean isUnexpected);

  /** Like {@link #save}, for the counter of a step's tries. */
  Flow.End saveTry(JobRun job, Map<String, Object> counter, boolean isUnexpected);

  /** Like {@link #saveTry}, before a try of a step with onRollback or commit. */
  Flow.End saveOptions(JobRun job, Map<String, Object> counter, RollbackOptions options);

  /** Learns that a step without a saved value is about to run. */
  default void reached(JobRun job, String step) {}

  /** Learns that a replay has got to the job's newest record. It has the lock of the flow. */
  default void reachedNewest(JobRun job) {}

  /** Learns that a batch with several groups has paused them all. */
  default void separateGroups() {}

  /** Reports whether the cluster may delay a job whose children have no room. */
  default boolean canPostpone() {
    return false;
  }

  /** Stores the pauses that the errors of jobs ask for, and waits for that. */
  default void pauseFor(Map<JobRun, Throwable> errors) {}

  default Object callHandler(List<JobRun> jobs, Callable<Object> handler) throws Exception {
    return handler.call();
  }

  default void beforeStep() {}

  default Object callStep(JobRun job, Callable<Object> function) throws Exception {
    return function.call();
  }

  default void afterFollowUp(Runnable drop) {}

  default void progressed(String text) {}

  /** Takes output that counts, which has no lone surrogates. */
  default void wrote(JobRun job, String text) {}
}
