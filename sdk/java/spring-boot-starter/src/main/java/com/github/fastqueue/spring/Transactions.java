package com.github.fastqueue.spring;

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

  /** A step would stay saved after a rollback, so the retry would skip its writes. */
  static void checkOutside() {
    if (TransactionSynchronizationManager.isActualTransactionActive()) {
      throw new IllegalStateException(
          "a transaction is open, and its rollback would not undo a saved step."
              + " Move @Transactional from the listener to the methods that its steps call");
    }
  }
}
