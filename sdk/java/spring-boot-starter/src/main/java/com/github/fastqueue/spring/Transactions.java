package com.github.fastqueue.spring;

import java.lang.reflect.Method;
import org.springframework.beans.factory.BeanFactory;
import org.springframework.transaction.TransactionDefinition;
import org.springframework.transaction.interceptor.RuleBasedTransactionAttribute;
import org.springframework.transaction.interceptor.TransactionAttribute;
import org.springframework.transaction.interceptor.TransactionAttributeSource;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/**
 * Rejects uses of transactions in which a job and its writes would get different outcomes. It loads
 * only if the application has spring-tx.
 */
final class Transactions {
  /** Marks a transaction, because Spring still reports it as active in {@code afterCommit}. */
  static final TransactionSynchronization COMMITTED = new TransactionSynchronization() {};

  private Transactions() {}

  /** Reports whether a commit can still follow. A connection stays bound for longer. */
  static boolean isOpen() {
    return TransactionSynchronizationManager.isActualTransactionActive()
        && TransactionSynchronizationManager.isSynchronizationActive()
        && !TransactionSynchronizationManager.getSynchronizations().contains(COMMITTED);
  }

  /** Spring commits after a checked exception, such as that of an interrupt. The job runs again. */
  static void checkRollback(BeanFactory beans, Class<?> type, Method method) {
    for (Class<?> thrown : method.getExceptionTypes()) {
      if (RuntimeException.class.isAssignableFrom(thrown) || Error.class.isAssignableFrom(thrown)) {
        continue;
      }
      for (var source : beans.getBeanProvider(TransactionAttributeSource.class)) {
        if (writesWithoutRules(source.getTransactionAttribute(method, type))) {
          throw new IllegalArgumentException(
              "its transaction would commit after a thrown "
                  + thrown.getSimpleName()
                  + ", although the job runs again. Write"
                  + " @Transactional(rollbackFor = Exception.class), or noRollbackFor to commit");
        }
      }
    }
  }

  /** A step would stay saved after a rollback, so the retry would skip its writes. */
  static void checkOutside() {
    if (TransactionSynchronizationManager.isActualTransactionActive()) {
      throw new IllegalStateException(
          "a transaction is open, and its rollback would not undo a saved step."
              + " Move @Transactional from the listener to the methods that its steps call");
    }
  }

  private static boolean writesWithoutRules(TransactionAttribute attribute) {
    return attribute instanceof RuleBasedTransactionAttribute rules
        && rules.getRollbackRules().isEmpty()
        && !rules.isReadOnly()
        && switch (rules.getPropagationBehavior()) {
          case TransactionDefinition.PROPAGATION_REQUIRED,
              TransactionDefinition.PROPAGATION_REQUIRES_NEW,
              TransactionDefinition.PROPAGATION_NESTED ->
              true;
          default -> false;
        };
  }
}
