package com.github.fastqueue.spring;

import com.github.fastqueue.Framework;
import com.github.fastqueue.Job;
import java.lang.System.Logger.Level;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.function.BooleanSupplier;

/** A listener or step that runs in this thread, with the transactions that it has begun. */
final class JobScope implements AutoCloseable {
  /** Names no type of spring-tx, which an application can lack. */
  private record Transaction(BooleanSupplier hasEnded, Runnable rollBack) {}

  private static final ThreadLocal<JobScope> CURRENT = new ThreadLocal<>();

  String listener; // also the name of its own transaction; null in a plain Worker
  boolean hasCommittedAfterInterrupt;

  private final List<Job> jobs; // several in a batch
  private final JobScope outer = CURRENT.get();
  private final Deque<Transaction> transactions = new ArrayDeque<>(); // the innermost is first

  private JobScope(List<Job> jobs) {
    this.jobs = jobs;
  }

  static Object around(List<Job> jobs, Callable<Object> next) throws Exception {
    try (var scope = new JobScope(jobs)) {
      CURRENT.set(scope);
      try {
        return next.call();
      } finally {
        scope.warnOfLateCommit();
      }
    }
  }

  /** Returns null outside jobs. */
  static JobScope current() {
    return CURRENT.get();
  }

  /** Prefers a job that can go on, because a batch is interrupted only when none can. */
  Job job() {
    return jobs.stream().filter(job -> !job.cancelled()).findFirst().orElse(jobs.get(0));
  }

  void addTransaction(BooleanSupplier hasEnded, Runnable rollBack) {
    forgetEnded();
    transactions.push(new Transaction(hasEnded, rollBack));
  }

  /** Later jobs of the thread would join an open transaction, and be done without a commit. */
  @Override
  public void close() {
    CURRENT.set(outer);
    forgetEnded();
    if (!transactions.isEmpty()) {
      transactions.forEach(open -> open.rollBack().run());
      throw new IllegalStateException(
          "The job has neither committed nor rolled back a transaction, so its writes are undone."
              + " Use @Transactional or TransactionTemplate.");
    }
  }

  /** An interrupt that is still set shows that the code may not have noticed it. */
  private void warnOfLateCommit() {
    if (hasCommittedAfterInterrupt && Thread.currentThread().isInterrupted()) {
      Framework.log(
          Level.WARNING,
          job()
              + " has committed a transaction after its interrupt, and a retry would repeat these"
              + " writes. Call job.check() before a transaction, unless it only cleans up.");
    }
  }

  private void forgetEnded() {
    transactions.removeIf(one -> one.hasEnded().getAsBoolean());
  }
}
