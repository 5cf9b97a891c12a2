package com.github.fastqueue;

/**
 * Runs a job. <b>A job can run twice,</b> so write it so that this does no harm.
 *
 * @param <I> the type of the payload
 * @param <O> the type of the result
 */
@FunctionalInterface
public interface Handler<I, O> {
  /**
   * Returning finishes the job, and the value is its result. Any exception or {@code Error} fails
   * the attempt. {@link GiveUp} and {@link RetryAfter} choose what happens next, also as the cause
   * of another exception.
   */
  O handle(I data, Job job) throws Exception;

  /**
   * Returns a handler for a method without a result. It discards any value, so an unfinished future
   * goes unnoticed.
   */
  static <I, O> Handler<I, O> of(WithoutResult<I> handler) {
    return (data, job) -> {
      handler.handle(data, job);
      return null;
    };
  }

  /**
   * A handler that returns nothing.
   *
   * @param <I> the type of the payload
   */
  @FunctionalInterface
  interface WithoutResult<I> {
    /** Runs the job. */
    void handle(I data, Job job) throws Exception;
  }
}
