package com.github.fastqueue;

import com.github.fastqueue.internal.util.Log;
import java.lang.System.Logger.Level;
import java.util.List;
import java.util.concurrent.Callable;

/**
 * Tells a client about the transactions of an application. It is for frameworks, such as Spring.
 */
public interface Framework {
  /** Writes to the library's log, which escapes control characters and indents further lines. */
  static void log(Level level, String text) {
    Log.write(level, text);
  }

  /** Reports whether this thread has a transaction whose writes a rollback can still undo. */
  boolean isInTransaction();

  /**
   * Runs an action once the transaction of this thread has committed, and never after a rollback.
   * Returns false, and does nothing, if the thread has no transaction.
   */
  boolean afterCommit(Runnable action);

  /** Sets the first options of each queue that is added to a worker. */
  void configure(WorkOptions options);

  /** Wraps the run of a job with all its middleware, or that of a batch. */
  Object aroundJobs(List<Job> jobs, Callable<Object> run) throws Exception;
}
