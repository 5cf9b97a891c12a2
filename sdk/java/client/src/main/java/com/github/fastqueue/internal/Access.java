package com.github.fastqueue.internal;

import com.github.fastqueue.FastQueue;
import java.lang.invoke.MethodHandles;

/**
 * The only way from the internal packages to package-private members of the public classes.
 *
 * <p>{@link FastQueue} registers the implementations when its class is initialized. That must not
 * read the constants of this class, or two threads could each wait for the other's class.
 */
public final class Access {
  public static final ErrorAccess ERRORS;
  public static final JobAccess JOBS;

  static {
    try {
      MethodHandles.lookup().ensureInitialized(FastQueue.class);
    } catch (IllegalAccessException e) {
      throw new AssertionError("FastQueue is public.", e);
    }
    ERRORS = Registry.errors;
    JOBS = Registry.jobs;
  }

  /** Takes the implementations. Using a nested class does not initialize the class around it. */
  public static final class Registry {
    private static volatile ErrorAccess errors;
    private static volatile JobAccess jobs;

    private Registry() {}

    public static void register(ErrorAccess errors, JobAccess jobs) {
      Registry.errors = errors;
      Registry.jobs = jobs;
    }
  }

  private Access() {}
}
