package com.github.fastqueue.spring;

import java.util.ArrayList;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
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

  private static final class Events implements TransactionExecutionListener {
    private final AbstractPlatformTransactionManager manager;
    private final Map<TransactionExecution, JobTransaction> committing = new ConcurrentHashMap<>();

    Events(AbstractPlatformTransactionManager manager) {
      this.manager = manager;
    }

    @Override
    public void afterBegin(TransactionExecution transaction, Throwable failure) {
      if (failure != null) {
        return;
      }
      if (transaction.isNewTransaction()) {
        register(transaction, new Transactions.EndWatch(manager));
      }
      JobScope scope = JobScope.current();
      if (scope == null) {
        return;
      }
      if (transaction instanceof TransactionStatus status && status.isNewTransaction()) {
        scope.addTransaction(status::isCompleted, () -> manager.rollback(status));
      }
      register(transaction, new JobTransaction(scope, transaction));
    }

    /** Spring calls this after the last callback that can still write in the transaction. */
    @Override
    public void beforeCommit(TransactionExecution transaction) {
      if (!transaction.isNewTransaction() || JobScope.current() == null) {
        return;
      }
      if (HAS_POSTGRES && !transaction.isReadOnly()) {
        PostgresCommit.check(manager);
      }
      JobTransaction.of(transaction)
          .ifPresent(own -> {
            own.afterLastCallback(manager);
            committing.put(transaction, own);
          });
    }

    @Override
    public void afterCommit(TransactionExecution transaction, Throwable failure) {
      JobTransaction own = committing.remove(transaction);
      if (own == null) {
        return;
      }
      if (failure != null) {
        own.commitFailed(failure);
      }
      own.rethrowCancellation();
    }

    @Override
    public void afterRollback(TransactionExecution transaction, Throwable failure) {
      afterCommit(transaction, failure);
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
