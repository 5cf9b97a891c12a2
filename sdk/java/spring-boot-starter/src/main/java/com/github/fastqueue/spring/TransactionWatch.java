package com.github.fastqueue.spring;

import com.github.fastqueue.Job;
import java.util.ArrayList;
import org.springframework.beans.factory.config.BeanPostProcessor;
import org.springframework.transaction.TransactionExecution;
import org.springframework.transaction.TransactionExecutionListener;
import org.springframework.transaction.support.AbstractPlatformTransactionManager;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/** Follows the transactions of all managers that are beans, for the listeners and the outbox. */
final class TransactionWatch implements BeanPostProcessor {
  @Override
  public Object postProcessBeforeInitialization(Object bean, String name) {
    if (bean instanceof AbstractPlatformTransactionManager manager) {
      var all = new ArrayList<>(manager.getTransactionExecutionListeners()); // can be immutable
      all.add(new Events());
      manager.setTransactionExecutionListeners(all);
    }
    return bean;
  }

  private static final class Events implements TransactionExecutionListener {
    /**
     * An interrupted job runs again, so its open transaction must not commit half of the work. One
     * that begins after the interrupt can still clean up.
     */
    @Override
    public void afterBegin(TransactionExecution transaction, Throwable failure) {
      Job job = Listener.CURRENT_JOB.get();
      if (failure == null && job != null && !job.cancelled()) {
        register(
            transaction,
            new TransactionSynchronization() {
              @Override
              public void beforeCommit(boolean isReadOnly) {
                job.check();
              }
            });
      }
    }

    /** Spring calls this after the last callback that can still write in the transaction. */
    @Override
    public void beforeCommit(TransactionExecution transaction) {
      register(transaction, Transactions.COMMITTED);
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
