package com.github.fastqueue.spring;

import com.github.fastqueue.Job;
import java.util.ArrayList;
import java.util.stream.Stream;
import org.springframework.beans.factory.config.BeanPostProcessor;
import org.springframework.transaction.TransactionExecution;
import org.springframework.transaction.TransactionExecutionListener;
import org.springframework.transaction.TransactionStatus;
import org.springframework.transaction.support.AbstractPlatformTransactionManager;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.util.ClassUtils;

/** Follows the transactions of all managers that are beans, for the listeners and the outbox. */
final class TransactionWatch implements BeanPostProcessor {
  private static final boolean HAS_POSTGRES =
      Stream.of(
              "org.postgresql.core.BaseConnection",
              "org.springframework.jdbc.datasource.ConnectionHolder")
          .allMatch(name -> ClassUtils.isPresent(name, TransactionWatch.class.getClassLoader()));

  @Override
  public Object postProcessBeforeInitialization(Object bean, String name) {
    if (bean instanceof AbstractPlatformTransactionManager manager) {
      var all = new ArrayList<>(manager.getTransactionExecutionListeners()); // can be immutable
      all.add(new Events(manager));
      manager.setTransactionExecutionListeners(all);
    }
    return bean;
  }

  private record Events(AbstractPlatformTransactionManager manager)
      implements TransactionExecutionListener {
    /**
     * An interrupted job runs again, so its open transaction must not commit half of the work. One
     * that begins after the interrupt can still clean up.
     */
    @Override
    public void afterBegin(TransactionExecution transaction, Throwable failure) {
      if (failure != null) {
        return;
      }
      if (transaction.isNewTransaction()) {
        register(transaction, Transactions.watchEnd(manager));
      }
      JobScope scope = JobScope.current();
      if (scope == null) {
        return;
      }
      if (transaction instanceof TransactionStatus status && status.isNewTransaction()) {
        scope.addTransaction(status::isCompleted, () -> manager.rollback(status));
      }
      Job job = scope.job;
      if (!job.cancelled()) {
        register(
            transaction,
            new TransactionSynchronization() {
              @Override
              public void beforeCommit(boolean isReadOnly) {
                job.check();
              }

              /** An interrupt during the listener's own commit is too late to undo its work. */
              @Override
              public void afterCommit() {
                if (job.cancelled() && scope.listener.equals(transaction.getTransactionName())) {
                  boolean unused = Thread.interrupted();
                }
              }
            });
      }
    }

    /** Spring calls this after the last callback that can still write in the transaction. */
    @Override
    public void beforeCommit(TransactionExecution transaction) {
      boolean writes = transaction.isNewTransaction() && !transaction.isReadOnly();
      if (HAS_POSTGRES && writes && JobScope.current() != null) {
        PostgresCommit.check(manager);
      }
    }

    private static void register(
        TransactionExecution transaction, TransactionSynchronization callback) {
      if (transaction.isNewTransaction()
          && TransactionSynchronizationManager.isSynchronizationActive()) {
        TransactionSynchronizationManager.registerSynchronization(callback);
      }
    }
  }
}
