package com.github.fastqueue.spring;

import com.github.fastqueue.Mistakes;
import java.util.Collections;
import java.util.List;
import java.util.Set;
import java.util.WeakHashMap;
import org.springframework.beans.BeanWrapperImpl;
import org.springframework.core.Ordered;
import org.springframework.transaction.TransactionManager;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/**
 * Rejects uses of transactions in which a job and its writes would get different outcomes. It loads
 * only if the application has spring-tx.
 */
final class Transactions {
  /**
   * The connection holders of transactions that have ended. They stay bound during the callbacks,
   * where Spring even lets a {@code @Transactional} method join them.
   */
  private static final ThreadLocal<Set<Object>> ENDED =
      ThreadLocal.withInitial(() -> Collections.newSetFromMap(new WeakHashMap<>()));

  private Transactions() {}

  /** Returns the connection holder of the manager's data source in this thread, or null. */
  static Object holderOf(TransactionManager manager) {
    var bean = new BeanWrapperImpl(manager); // those of JDBC and JPA share no interface for this
    Object source =
        bean.isReadableProperty("dataSource") ? bean.getPropertyValue("dataSource") : null;
    return source == null ? null : TransactionSynchronizationManager.getResource(source);
  }

  /** Returns the callback that notes the end of a new transaction, before any other one runs. */
  static TransactionSynchronization watchEnd(TransactionManager manager) {
    Object holder = holderOf(manager);
    ENDED.get().remove(holder);
    return new TransactionSynchronization() {
      @Override
      public int getOrder() {
        return Ordered.HIGHEST_PRECEDENCE;
      }

      @Override
      public void afterCommit() {
        afterCompletion(STATUS_COMMITTED);
      }

      @Override
      public void afterCompletion(int status) {
        ENDED.get().add(holder);
      }
    };
  }

  /** Reports whether a commit can still follow. A connection stays bound for longer. */
  static boolean isOpen(Object holder) {
    return TransactionSynchronizationManager.isActualTransactionActive()
        && TransactionSynchronizationManager.isSynchronizationActive()
        && !ENDED.get().contains(holder);
  }

  /** Only the stack tells a test's own transaction, and callbacks after a commit, from the rest. */
  static void checkSend(Mistakes mistakes) {
    if (!TransactionSynchronizationManager.isActualTransactionActive()
        || TransactionSynchronizationManager.isCurrentTransactionReadOnly()) {
      return;
    }
    List<String> calls = StackWalker.getInstance().walk(all -> all.map(Object::toString).toList());
    if (calls.stream().noneMatch(call -> call.contains("SynchronizationUtils.invokeAfter"))
        && calls.stream().anyMatch(call -> call.contains("org.springframework.transaction."))) {
      String text =
          "A send, signal, stop or cancel does not wait for the open transaction, and a rollback"
              + " does not undo it. Use send or job(queue, key) of FastQueueOutbox, job.send in a"
              + " listener, or make the call after the commit.";
      mistakes.report("send_in_transaction", null, text);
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
}
