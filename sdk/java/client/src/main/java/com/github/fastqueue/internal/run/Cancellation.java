package com.github.fastqueue.internal.run;

import static com.github.fastqueue.internal.Access.JOBS;

import com.github.fastqueue.internal.util.Clock;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;

/** Tells a job to end, and interrupts the threads that run its handler and its steps. */
public final class Cancellation {
  // The causes, which become the message of JobCancelled.
  public static final String LEASE_LOST = "the job was cancelled, or has lost its lease";
  public static final String TIME_LIMIT = "the job has reached its time limit";
  public static final String DRAINED = "the worker is stopping, and the job took too long";
  public static final String STOPPED = "the job was stopped";

  private final List<Thread> threads = new ArrayList<>(1);
  private final CountDownLatch told = new CountDownLatch(1);
  private volatile String cause;
  private volatile Cancellation batch; // or null
  private int untold = 1; // how many of its jobs can go on

  /** Returns the cancellation of a batch, which is told once all its jobs are. */
  static Cancellation afterAll(List<JobRun> jobs) {
    var batch = new Cancellation();
    batch.untold = jobs.size();
    jobs.forEach(job -> job.cancellation.join(batch));
    return batch;
  }

  private synchronized void join(Cancellation batch) {
    this.batch = batch;
    if (cause != null) {
      batch.tell(cause);
    }
  }

  /** Returns that of the job's batch if it has one, because one job must not end the others. */
  public Cancellation ofHandler() {
    return batch == null ? this : batch;
  }

  /** Returns why the job must end, or null. */
  public String cause() {
    return cause;
  }

  /** The first cause counts, but a stopped job that goes on is told again for any other cause. */
  public synchronized void tell(String why) {
    boolean isFirst = cause == null && --untold == 0;
    if (isFirst || (STOPPED.equals(cause) && !why.equals(cause))) {
      cause = why;
      threads.stream().distinct().forEach(Thread::interrupt);
      told.countDown();
      if (batch != null && (isFirst || batch.cause != null)) {
        batch.tell(why);
      }
    }
  }

  synchronized void enter() {
    threads.add(Thread.currentThread());
    if (cause != null) {
      Thread.currentThread().interrupt();
    }
  }

  synchronized boolean hasCurrentThread() {
    return threads.contains(Thread.currentThread());
  }

  synchronized void leave() {
    threads.remove(Thread.currentThread());
  }

  /**
   * Code that catches an interrupt often sets the status again, and returns with its work undone.
   */
  void checkReturn() {
    if (cause != null && Thread.currentThread().isInterrupted()) {
      throw JOBS.newJobCancelled(cause);
    }
  }

  public boolean await(double seconds) throws InterruptedException {
    return told.await(Clock.nanos(seconds), TimeUnit.NANOSECONDS);
  }
}
