package com.github.fastqueue.spring;

import jakarta.transaction.Synchronization;
import org.hibernate.Transaction;
import org.springframework.orm.jpa.EntityManagerHolder;
import org.springframework.transaction.TransactionManager;
import org.springframework.transaction.support.ResourceTransactionManager;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/**
 * Reaches the moment between Hibernate's last write and the COMMIT statement. It loads only if the
 * application has Hibernate and spring-orm.
 *
 * <p>Hibernate flushes inside the commit, after all callbacks of Spring. An extra flush before the
 * commit would ignore the session's flush mode, and change the exceptions that applications catch.
 */
final class HibernateCommit {
  private HibernateCommit() {}

  /** Returns false if the transaction is not Hibernate's. An error of the action rolls it back. */
  static boolean afterFlush(TransactionManager manager, Runnable action) {
    if (manager instanceof ResourceTransactionManager resources
        && TransactionSynchronizationManager.getResource(resources.getResourceFactory())
            instanceof EntityManagerHolder holder
        && holder.getEntityManager().getTransaction() instanceof Transaction transaction) {
      transaction.registerSynchronization(new Callback(action));
      return true;
    }
    return false;
  }

  private record Callback(Runnable action) implements Synchronization {
    @Override
    public void beforeCompletion() {
      action.run();
    }

    @Override
    public void afterCompletion(int status) {}
  }
}
