package com.github.fastqueue;

import java.util.List;

/**
 * Runs several jobs in one call. Each keeps its own attempts and result, and can run twice.
 *
 * @param <I> the type of the payloads
 */
@FunctionalInterface
public interface BatchHandler<I> {
  /**
   * Returns null, or one result or exception for each job. Both lists are read-only, and have the
   * same order. A thrown exception fails the attempts of all jobs.
   */
  List<?> handle(List<I> data, List<Job> jobs) throws Exception;

  /** Can throw to keep a job out of the call, and to end only that job with the exception. */
  default void check(I data, Job job) {}
}
