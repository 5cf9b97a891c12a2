package com.github.fastqueue.internal.run;

import static com.github.fastqueue.internal.Access.JOBS;

import com.github.fastqueue.RetryAfter;
import com.github.fastqueue.internal.util.Causes;
import com.github.fastqueue.internal.util.Checks;
import com.github.fastqueue.internal.util.Clock;
import com.github.fastqueue.internal.util.Log;
import com.github.fastqueue.internal.util.Threads;
import java.time.Duration;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;

/** Interrupts one try of a step at its timeout. The step's thread calls all methods but watch. */
final class StepTimer {
  /** Wraps what a function has thrown after its timeout. */
  static final class Expired extends RuntimeException {
    Expired(String message, Throwable cause) {
      super(message, cause);
    }
  }

  private static final int WARNING_DELAY_SECONDS = 2;

  private final JobRun job;
  private final String name;
  private final Cancellation cancellation = new Cancellation();
  private final CountDownLatch ended = new CountDownLatch(1);

  StepTimer(JobRun job, String name) {
    this.job = job;
    this.name = name;
  }

  void start(Duration timeout) {
    double seconds = Checks.seconds("timeout", timeout);
    resume();
    job.pauses.begin();
    Threads.start("step-timeout", () -> watch(seconds));
  }

  /** Returns why the running function must end, or null. */
  String cause() {
    return ended.getCount() > 0 ? cancellation.cause() : null;
  }

  /** Marks an error if the timeout has come before it. */
  Throwable explain(Throwable error) {
    String cause = cancellation.cause();
    if (cause == null) {
      return error;
    }
    if (Causes.decision(error) instanceof RetryAfter retry && JOBS.isSnooze(retry)) {
      var counted = new RetryAfter(retry.delay(), cause); // with a reason, it uses the try
      Causes.pauses(error).forEach(counted::addSuppressed);
      return counted;
    }
    return new Expired(cause, error);
  }

  /** Keeps the interrupt of the timeout away from the code that this thread runs next. */
  void suspend() {
    cancellation.leave();
    boolean wasInterrupted = cause() != null && Thread.interrupted();
    if (wasInterrupted && job.cancellation.cause() != null) {
      Thread.currentThread().interrupt();
    }
  }

  void resume() {
    if (ended.getCount() > 0) {
      cancellation.enter();
    }
  }

  void stop() {
    suspend();
    ended.countDown();
  }

  private void watch(double seconds) {
    boolean isInTime = endsWithin(seconds);
    job.pauses.end();
    if (isInTime) {
      return;
    }
    cancellation.tell("timeout: step \"%s\" took more than %s s".formatted(name, seconds));
    if (!endsWithin(WARNING_DELAY_SECONDS)) {
      Log.warn(
          "%s: step \"%s\" has not ended after its timeout, and the worker waits for it"
              .formatted(job, name));
    }
  }

  private boolean endsWithin(double seconds) {
    try {
      return ended.await(Clock.nanos(seconds), TimeUnit.NANOSECONDS);
    } catch (InterruptedException e) {
      return true; // only an application that shuts down interrupts this thread
    }
  }
}
