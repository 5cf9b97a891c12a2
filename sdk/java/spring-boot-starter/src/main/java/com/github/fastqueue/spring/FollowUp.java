package com.github.fastqueue.spring;

import java.util.Collections;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Set;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/**
 * Drops a job if the transaction around its {@code job.send} or {@code sendOnCommit} rolls back. It
 * loads only if the application has spring-tx.
 */
final class FollowUp implements TransactionSynchronization {
  private final Runnable drop;
  private final Runnable send;
  private final Set<Object> laterSavepoints = Collections.newSetFromMap(new IdentityHashMap<>());
  private boolean isUndone;

  private FollowUp(Runnable drop, Runnable send) {
    this.drop = drop;
    this.send = send;
  }

  static void joinTransaction(Runnable drop) {
    if (TransactionSynchronizationManager.isActualTransactionActive()
        && TransactionSynchronizationManager.isSynchronizationActive()) {
      TransactionSynchronizationManager.registerSynchronization(new FollowUp(drop, () -> {}));
    }
  }

  static void afterCommit(Runnable send) {
    TransactionSynchronizationManager.registerSynchronization(new FollowUp(() -> {}, send));
  }

  /** Returns the actions that drop the follow-up jobs of the current transaction. */
  static List<Runnable> drops() {
    return TransactionSynchronizationManager.getSynchronizations().stream()
        .filter(FollowUp.class::isInstance)
        .map(one -> ((FollowUp) one).drop)
        .toList();
  }

  @Override
  public void savepoint(Object savepoint) {
    laterSavepoints.add(savepoint);
  }

  @Override
  public void savepointRollback(Object savepoint) {
    if (!laterSavepoints.contains(savepoint)) {
      isUndone = true;
      drop.run();
    }
  }

  /**
   * An unknown outcome keeps a follow-up job, because the writes may have been committed. Unlike
   * afterCommit, this runs even if an earlier callback has thrown.
   */
  @Override
  public void afterCompletion(int status) {
    if (status == STATUS_ROLLED_BACK) {
      drop.run();
    } else if (status == STATUS_COMMITTED && !isUndone) {
      send.run();
    }
  }
}
