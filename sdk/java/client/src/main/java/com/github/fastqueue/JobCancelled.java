package com.github.fastqueue;

/**
 * {@link Job#check} and {@link Job#sleep} throw it when the job must end, or the step around them
 * has timed out. It is an {@code Error}, so that it passes {@code catch (Exception e)}.
 */
public final class JobCancelled extends Error {
  static final String LEASE_LOST = "the job was cancelled, or has lost its lease";
  static final String TIME_LIMIT = "the job has reached its time limit";
  static final String DRAINED = "the worker is stopping, and the job took too long";
  static final String STOPPED = "the job was stopped";

  JobCancelled(String cause) {
    super(cause);
  }
}
