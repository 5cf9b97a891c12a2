package com.github.fastqueue.internal.util;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;

/** The monotonic time in seconds. All times inside the library have this form. */
public final class Clock {
  public static final double NEVER = Double.POSITIVE_INFINITY;
  public static final double LONG_AGO = Double.NEGATIVE_INFINITY;

  private static final long ORIGIN = System.nanoTime();
  public static volatile LongSupplier nanoTime = System::nanoTime; // tests can replace it

  private Clock() {}

  public static double now() {
    return (nanoTime.getAsLong() - ORIGIN) / 1e9;
  }

  public static long nanos(double seconds) {
    return (long) (seconds * 1e9);
  }

  public static void sleep(double seconds) throws InterruptedException {
    TimeUnit.NANOSECONDS.sleep(nanos(seconds));
  }

  /** Unlike a sleep, this ignores interrupts. */
  public static void pause(double seconds) {
    new CompletableFuture<Void>()
        .completeOnTimeout(null, nanos(seconds), TimeUnit.NANOSECONDS)
        .join();
  }
}
