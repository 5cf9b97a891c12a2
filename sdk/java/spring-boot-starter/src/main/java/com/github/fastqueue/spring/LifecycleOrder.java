package com.github.fastqueue.spring;

import java.util.LinkedHashMap;
import java.util.Map;
import java.util.function.Predicate;
import org.springframework.beans.factory.BeanFactoryUtils;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.context.ApplicationListener;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.Lifecycle;
import org.springframework.context.SmartLifecycle;
import org.springframework.context.event.ApplicationEventMulticaster;
import org.springframework.context.event.ContextClosedEvent;
import org.springframework.context.support.AbstractApplicationContext;
import org.springframework.core.task.SimpleAsyncTaskExecutor;
import org.springframework.scheduling.concurrent.ExecutorConfigurationSupport;

/**
 * Lets the listeners start after all other beans, and stop before them.
 *
 * <p>Within the last phase, only a dependency gives beans an order. Spring's schedulers do not wait
 * for their phase: they reject tasks as soon as they get the ContextClosedEvent. So they get that
 * event from here, after the drain. Other beans get it as usual, because they may use it to tell
 * jobs to finish.
 */
final class LifecycleOrder {
  private final ConfigurableApplicationContext context;
  private final ConfigurableListableBeanFactory beans;
  private final String listenersName;
  private final Map<String, ApplicationListener<ContextClosedEvent>> executors =
      new LinkedHashMap<>();
  private ContextClosedEvent closed;
  private boolean hasJobs;

  LifecycleOrder(ConfigurableApplicationContext context, String listenersName) {
    this.context = context;
    this.beans = context.getBeanFactory();
    this.listenersName = listenersName;
  }

  /** Spring starts all dependencies, so only beans that start anyway can be ones at this point. */
  void beforeStart() {
    dependOn(
        SmartLifecycle.class,
        name -> beans.getBean(name) instanceof SmartLifecycle bean && bean.isAutoStartup());
    context.addApplicationListener(
        new ApplicationListener<ContextClosedEvent>() {
          @Override
          public void onApplicationEvent(ContextClosedEvent event) {
            if (context.equals(event.getApplicationContext())) {
              closing(event);
            }
          }
        });
  }

  synchronized void started() {
    hasJobs = true;
    dependOn(SmartLifecycle.class, name -> true);
    takeOverEvent(ExecutorConfigurationSupport.class);
    takeOverEvent(SimpleAsyncTaskExecutor.class);
  }

  synchronized void drained() {
    hasJobs = false;
    passOnEvent();
  }

  private synchronized void closing(ContextClosedEvent event) {
    closed = event;
    if (hasJobs) {
      dependOn(Lifecycle.class, name -> true); // no start can follow
      ScheduledMethods.cancel(beans, executors.values());
    }
    passOnEvent();
  }

  private void passOnEvent() {
    if (closed != null && !hasJobs) {
      executors.values().forEach(executor -> executor.onApplicationEvent(closed));
      executors.clear();
    }
  }

  private void dependOn(Class<?> type, Predicate<String> isWanted) {
    for (String name : beans.getBeanNamesForType(type, false, false)) {
      if (!name.equals(listenersName) && isWanted.test(name)) {
        beans.registerDependentBean(BeanFactoryUtils.transformedBeanName(name), listenersName);
      }
    }
  }

  @SuppressWarnings("unchecked") // Spring's executors listen to no other event
  private void takeOverEvent(Class<?> type) {
    var events =
        beans.getBean(
            AbstractApplicationContext.APPLICATION_EVENT_MULTICASTER_BEAN_NAME,
            ApplicationEventMulticaster.class);
    for (String name : beans.getBeanNamesForType(type, false, false)) {
      Object bean = beans.getSingleton(BeanFactoryUtils.transformedBeanName(name));
      if (bean instanceof SmartLifecycle && bean instanceof ApplicationListener<?> executor) {
        events.removeApplicationListener(executor);
        events.removeApplicationListenerBean(name);
        executors.put(name, (ApplicationListener<ContextClosedEvent>) executor);
      }
    }
  }
}
