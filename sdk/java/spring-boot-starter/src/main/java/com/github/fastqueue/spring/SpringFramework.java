package com.github.fastqueue.spring;

import com.github.fastqueue.Framework;
import com.github.fastqueue.Job;
import com.github.fastqueue.WorkOptions;
import java.lang.reflect.Method;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.Callable;
import org.slf4j.MDC;
import org.springframework.beans.factory.BeanFactory;
import org.springframework.context.i18n.LocaleContextHolder;
import org.springframework.util.ClassUtils;
import org.springframework.util.ReflectionUtils;

/**
 * Gives a client the rules for Spring's transactions, and keeps what a job leaves in its thread
 * away from the next job.
 */
record SpringFramework(BeanFactory beans) implements Framework {
  private static final ClassLoader LOADER = SpringFramework.class.getClassLoader();
  private static final boolean HAS_MDC = ClassUtils.isPresent("org.slf4j.MDC", LOADER);
  private static final boolean HAS_TRANSACTIONS =
      ClassUtils.isPresent("org.springframework.transaction.TransactionDefinition", LOADER);
  private static final Method SECURITY =
      findMethod(
          "org.springframework.security.core.context.SecurityContextHolder",
          "getContextHolderStrategy");

  /** Returns null if the application lacks the class. */
  static Method findMethod(String type, String name) {
    return ClassUtils.isPresent(type, LOADER)
        ? ClassUtils.getMethod(ClassUtils.resolveClassName(type, LOADER), name)
        : null;
  }

  @Override
  public boolean isInTransaction() {
    return HAS_TRANSACTIONS && Transactions.canUndoWrites();
  }

  @Override
  public boolean afterCommit(Runnable action) {
    return HAS_TRANSACTIONS && Transactions.afterCommit(action);
  }

  @Override
  public void configure(WorkOptions options) {
    if (HAS_TRANSACTIONS) {
      RollbackRules.install(beans);
      options.aroundStep((job, next) -> JobScope.around(List.of(job), next));
      options.beforeStep(Transactions::checkOutside).afterFollowUp(FollowUp::joinTransaction);
    }
  }

  /** The IDs of the trace stay in the MDC until its span ends. */
  @Override
  public Object aroundJobs(List<Job> jobs, Callable<Object> run) throws Exception {
    Map<String, String> mdc = HAS_MDC ? MDC.getCopyOfContextMap() : null;
    try {
      return JobScope.around(jobs, run);
    } finally {
      if (HAS_MDC) {
        MDC.setContextMap(Objects.requireNonNullElse(mdc, Map.of()));
      }
      LocaleContextHolder.resetLocaleContext();
      clearSecurityContext();
    }
  }

  /** A global context belongs to the whole application, so it stays. */
  private static void clearSecurityContext() {
    Object strategy = SECURITY == null ? null : ReflectionUtils.invokeMethod(SECURITY, null);
    if (strategy != null && !strategy.getClass().getSimpleName().startsWith("Global")) {
      Method clear = ClassUtils.getMethod(SECURITY.getReturnType(), "clearContext");
      ReflectionUtils.invokeMethod(clear, strategy);
    }
  }
}
