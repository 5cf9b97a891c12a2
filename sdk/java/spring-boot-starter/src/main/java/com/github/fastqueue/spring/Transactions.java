package com.github.fastqueue.spring;

import java.lang.reflect.Method;
import java.util.Collections;
import java.util.Set;
import java.util.WeakHashMap;
import org.springframework.beans.BeanWrapperImpl;
import org.springframework.core.Ordered;
import org.springframework.transaction.TransactionManager;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.util.ReflectionUtils;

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

  private static final Method IS_IN_TEST =
      SpringFramework.findMethod(
          "org.springframework.test.context.transaction.TestTransaction", "isActive");

  private Transactions() {}

  /** Returns the connection holder of the manager's data source in this thread, or null. */
  static Object holderOf(TransactionManager manager) {
    var bean = new BeanWrapperImpl(manager); // those of JDBC and JPA share no interface for this
    Object source =
        bean.isReadableProperty("dataSource") ? bean.getPropertyValue("dataSource") : null;
    return source == null ? null : TransactionSynchronizationManager.getResource(source);
  }

  /** Notes the end of a new transaction, before any other callback runs. */
  static final class EndWatch implements TransactionSynchronization {
    private final Object holder;
    private boolean hasEnded;

    EndWatch(TransactionManager manager) {
      holder = holderOf(manager);
      ENDED.get().remove(holder);
    }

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
      hasEnded = true;
      ENDED.get().add(holder);
    }
  }

  /** Reports whether a commit can still follow. A connection stays bound for longer. */
  static boolean isOpen(Object holder) {
    return TransactionSynchronizationManager.isActualTransactionActive()
        && TransactionSynchronizationManager.isSynchronizationActive()
        && !ENDED.get().contains(holder);
  }

  /**
   * Reports whether a send would overtake writes. A transaction that only a test has opened does
   * not count, because the same code runs without one in production.
   */
  static boolean canUndoWrites() {
    if (!TransactionSynchronizationManager.isActualTransactionActive()
        || TransactionSynchronizationManager.isCurrentTransactionReadOnly()
        || hasEnded()) {
      return false;
    }
    boolean isInTest =
        IS_IN_TEST != null && (Boolean) ReflectionUtils.invokeMethod(IS_IN_TEST, null);
    return !isInTest || isCalledBy("org.springframework.transaction.");
  }

  static boolean afterCommit(Runnable action) {
    if (!TransactionSynchronizationManager.isActualTransactionActive()) {
      return false;
    }
    if (hasEnded()) {
      action.run();
    } else {
      FollowUp.afterCommit(action);
    }
    return true;
  }

  /** A transaction looks active in the callbacks after its end, which can also begin a new one. */
  private static boolean hasEnded() {
    boolean isWatched =
        TransactionSynchronizationManager.isSynchronizationActive()
            && TransactionSynchronizationManager.getSynchronizations().stream()
                .anyMatch(one -> one instanceof EndWatch watch && !watch.hasEnded);
    return !isWatched && isCalledBy("SynchronizationUtils.invokeAfter");
  }

  private static boolean isCalledBy(String part) {
    return StackWalker.getInstance()
        .walk(all -> all.anyMatch(call -> call.toString().contains(part)));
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
