package com.github.fastqueue.spring;

import java.lang.reflect.Method;
import org.springframework.aop.support.AopUtils;
import org.springframework.beans.factory.BeanFactory;
import org.springframework.core.annotation.AnnotatedElementUtils;
import org.springframework.transaction.interceptor.DelegatingTransactionAttribute;
import org.springframework.transaction.interceptor.RuleBasedTransactionAttribute;
import org.springframework.transaction.interceptor.TransactionAspectSupport;
import org.springframework.transaction.interceptor.TransactionAttribute;
import org.springframework.transaction.interceptor.TransactionAttributeSource;
import org.springframework.util.ReflectionUtils;

/**
 * Rolls back after a checked exception in a job, where Spring would commit half of the work.
 *
 * <p>The rules of the annotation come first. A method other than the listener still commits after
 * an exception that it declares, because its caller may catch that and rely on the writes.
 */
record RollbackRules(TransactionAttributeSource original) implements TransactionAttributeSource {
  static void install(BeanFactory beans) {
    for (var aspect : beans.getBeanProvider(TransactionAspectSupport.class)) {
      TransactionAttributeSource source = aspect.getTransactionAttributeSource();
      if (source != null && !(source instanceof RollbackRules)) {
        aspect.setTransactionAttributeSource(new RollbackRules(source));
      }
    }
  }

  @Override
  public TransactionAttribute getTransactionAttribute(Method method, Class<?> type) {
    TransactionAttribute attribute = original.getTransactionAttribute(method, type);
    if (JobScope.current() == null || !(attribute instanceof RuleBasedTransactionAttribute rules)) {
      return attribute;
    }
    return new DelegatingTransactionAttribute(rules) {
      @Override
      public boolean rollbackOn(Throwable error) {
        boolean hasRule =
            rules.getRollbackRules().stream().anyMatch(rule -> rule.getDepth(error) >= 0);
        boolean isDeclared = ReflectionUtils.declaresException(method, error.getClass());
        return rules.rollbackOn(error) || (!hasRule && (!isDeclared || isListener(method, type)));
      }
    };
  }

  private static boolean isListener(Method method, Class<?> type) {
    return AnnotatedElementUtils.hasAnnotation(
        AopUtils.getMostSpecificMethod(method, type), FastQueueListener.class);
  }
}
