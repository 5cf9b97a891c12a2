package com.github.fastqueue;

import java.util.concurrent.Callable;

/** Runs around a handler, in its thread. */
@FunctionalInterface
public interface Middleware {
  /**
   * Calls {@code next}, which returns the handler's result or throws its error. <b>If it catches
   * that error and returns, the job has succeeded.</b>
   *
   * <p>It sees a return for a wait, and the step's own error for an attempt that a step has failed.
   * It cannot change these outcomes. It does not see a payload or result that does not fit.
   */
  Object around(Job job, Callable<Object> next) throws Exception;
}
