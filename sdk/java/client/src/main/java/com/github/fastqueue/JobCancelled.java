package com.github.fastqueue;

/**
 * {@link Job#check} and {@link Job#sleep} throw it when the job must end, or the step around them
 * has timed out. It is an {@code Error}, so that it passes {@code catch (Exception e)}.
 */
public final class JobCancelled extends Error {
  JobCancelled(String cause) {
    super(cause);
  }
}
