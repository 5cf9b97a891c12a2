package com.github.fastqueue.spring;

import com.github.fastqueue.JobCancelled;
import java.sql.SQLException;
import java.util.List;
import java.util.Optional;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.springframework.core.NestedExceptionUtils;
import org.springframework.transaction.TransactionExecution;
import org.springframework.transaction.TransactionManager;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.util.ClassUtils;

/**
 * A transaction that a job has begun. An interrupted job runs again, so its open transaction must
 * not commit half of the work. One that begins after the interrupt can still clean up.
 */
final class JobTransaction implements TransactionSynchronization {
  private static final boolean HAS_HIBERNATE =
      Stream.of("org.hibernate.Transaction", "org.springframework.orm.jpa.EntityManagerHolder")
          .allMatch(name -> ClassUtils.isPresent(name, JobTransaction.class.getClassLoader()));

  /** The SQL states of a broken constraint, a conflict, a deadlock and an error of a trigger. */
  private static final Pattern REJECTED = Pattern.compile("23...|4000[012]|40P01|P0001");

  private final JobScope scope;
  private final TransactionExecution execution;
  private final boolean beganAfterInterrupt;
  private List<Runnable> followUpDrops = List.of();
  private JobCancelled cancelledInFlush;
  private boolean isFlushing;

  JobTransaction(JobScope scope, TransactionExecution execution) {
    this.scope = scope;
    this.execution = execution;
    beganAfterInterrupt = scope.job().cancelled();
  }

  /** Finds the object for an open transaction of this thread. */
  static Optional<JobTransaction> of(TransactionExecution execution) {
    if (!TransactionSynchronizationManager.isSynchronizationActive()) {
      return Optional.empty();
    }
    return TransactionSynchronizationManager.getSynchronizations().stream()
        .filter(JobTransaction.class::isInstance)
        .map(JobTransaction.class::cast)
        .filter(one -> one.execution.equals(execution))
        .findFirst();
  }

  @Override
  public void beforeCommit(boolean isReadOnly) {
    checkJob();
  }

  /** Checks the job again, because callbacks and JPA's flush can wait for locks. */
  void afterLastCallback(TransactionManager manager) {
    checkJob();
    followUpDrops = FollowUp.drops();
    isFlushing = HAS_HIBERNATE && HibernateCommit.afterFlush(manager, this::flushed);
  }

  /** Spring reports an unknown outcome also for some commits that have certainly rolled back. */
  void commitFailed(Throwable failure) {
    boolean isRejected =
        NestedExceptionUtils.getMostSpecificCause(failure) instanceof SQLException sql
            && REJECTED.matcher(String.valueOf(sql.getSQLState())).matches();
    if (isFlushing || isRejected) {
      followUpDrops.forEach(Runnable::run);
    }
  }

  /** An interrupt during the listener's own commit is too late to undo its work. */
  @Override
  public void afterCommit() {
    if (!scope.job().cancelled()) {
      return;
    }
    if (!beganAfterInterrupt && execution.getTransactionName().equals(scope.listener)) {
      var _ = Thread.interrupted();
    } else if (!execution.isReadOnly()) {
      scope.hasCommittedAfterInterrupt = true;
    }
  }

  /** Hibernate wraps the error in a RuntimeException, which a job could catch and ignore. */
  void rethrowCancellation() {
    if (cancelledInFlush != null) {
      throw cancelledInFlush;
    }
  }

  private void flushed() {
    try {
      checkJob();
    } catch (JobCancelled e) {
      cancelledInFlush = e;
      throw e;
    }
    isFlushing = false;
  }

  private void checkJob() {
    if (!beganAfterInterrupt) {
      scope.job().check();
    }
  }
}
