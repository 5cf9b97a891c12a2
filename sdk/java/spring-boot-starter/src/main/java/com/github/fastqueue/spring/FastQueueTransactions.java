package com.github.fastqueue.spring;

import com.github.fastqueue.WorkOptions;
import java.util.List;
import org.springframework.beans.factory.BeanFactory;

/**
 * Gives a {@link com.github.fastqueue.Worker} the rules for transactions that listeners have, which
 * it needs only if its client is no bean. An application with spring-tx gets this class as a bean.
 *
 * <pre>{@code
 * new Worker().concurrency(4).add(orders, service::ship, transactions::applyTo).start();
 * }</pre>
 */
public final class FastQueueTransactions {
  private final BeanFactory beans;

  FastQueueTransactions(BeanFactory beans) {
    this.beans = beans;
  }

  /**
   * Applies the rules to the jobs of one queue. It adds middleware, and sets {@code beforeStep},
   * {@code aroundStep} and {@code afterFollowUp}.
   *
   * <p>Unlike a listener, a method commits after a checked exception that it declares, unless it
   * has {@code rollbackFor}.
   */
  public void applyTo(WorkOptions options) {
    new SpringFramework(beans).configure(options);
    options.middleware((job, next) -> JobScope.around(List.of(job), next));
  }
}
