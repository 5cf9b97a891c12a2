package com.github.fastqueue.spring;

import com.github.fastqueue.Middleware;
import com.github.fastqueue.WorkOptions;
import java.util.List;
import org.springframework.beans.factory.BeanFactory;

/**
 * Gives a {@link com.github.fastqueue.Worker} of your own the rules for transactions that listeners
 * have. From Spring Boot 3.2, an application with spring-tx gets this class as a bean.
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
    RollbackRules.install(beans);
    follow(options, null);
  }

  /** The name of the listener is null for a worker of the application. */
  static void follow(WorkOptions options, String listener) {
    Middleware scope = (job, next) -> JobScope.around(listener, List.of(job), next);
    options.middleware(scope).aroundStep(scope);
    options.beforeStep(Transactions::checkOutside).afterFollowUp(FollowUp::joinTransaction);
  }
}
