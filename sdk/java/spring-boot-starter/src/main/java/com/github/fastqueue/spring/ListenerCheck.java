package com.github.fastqueue.spring;

import com.github.fastqueue.DeployCheck;
import com.github.fastqueue.FastQueueException;
import java.util.List;
import org.springframework.beans.factory.config.BeanFactoryPostProcessor;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.context.SmartLifecycle;
import org.springframework.core.env.Environment;

/**
 * Turns the start of an application into a {@link DeployCheck} of its listeners, if
 * fastqueue.check.enabled is true. Otherwise, it does nothing.
 *
 * <p>The check begins before the application's beans exist, so that these change no queue. It runs
 * in the first phase and ends the JVM, so no web server, scheduled method or runner starts.
 */
final class ListenerCheck implements BeanFactoryPostProcessor, SmartLifecycle {
  private final Environment environment;
  private ConfigurableListableBeanFactory beans;
  private DeployCheck check; // null if the check is off

  ListenerCheck(Environment environment) {
    this.environment = environment;
  }

  @Override
  public void postProcessBeanFactory(ConfigurableListableBeanFactory beans) {
    this.beans = beans;
    if (environment.getProperty("fastqueue.check.enabled", Boolean.class, false)) {
      check = new DeployCheck(System.out::println);
    }
  }

  @Override
  public int getPhase() {
    return Integer.MIN_VALUE;
  }

  @Override
  public void start() {
    if (check == null) {
      return;
    }
    boolean hasPassed = passes();
    System.out.println(hasPassed ? "The check has passed." : "The check has failed.");
    System.out.flush();
    // System.exit would wait for Boot's shutdown hook, which can wait for the end of this start.
    Runtime.getRuntime().halt(hasPassed ? 0 : 1);
  }

  @Override
  public void stop() {}

  @Override
  public boolean isRunning() {
    return false;
  }

  private boolean passes() {
    Listeners bean = beans.getBeanProvider(Listeners.class).getIfAvailable();
    List<Listener> listeners = bean == null ? List.of() : bean.all();
    if (listeners.isEmpty()) {
      System.out.println("There is no listener to check. See fastqueue.listeners.enabled.");
      return false;
    }
    int sample = beans.getBean(FastQueueProperties.class).check().sample();
    boolean hasPassed = true;
    for (Listener listener : listeners) {
      try {
        hasPassed &= check.passes(listener.newWorker(), sample);
      } catch (FastQueueException e) {
        System.out.println(listener.queue() + ": cannot be checked. " + e.getMessage());
        return false;
      }
    }
    return hasPassed;
  }
}
