package com.github.fastqueue.spring;

import com.github.fastqueue.Deployment;
import com.github.fastqueue.FastQueueException;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Supplier;
import org.springframework.beans.factory.SmartInitializingSingleton;
import org.springframework.context.SmartLifecycle;

/**
 * Starts and stops all listeners with the application.
 *
 * <p>It has the last phase, and its stop blocks. So jobs begin when all beans are ready, and have
 * ended before Spring stops an executor or closes a data source.
 */
final class Listeners implements SmartInitializingSingleton, SmartLifecycle {
  private final LifecycleOrder order;
  private final ClusterSetup setup;
  private final Supplier<List<Listener>> search;
  private final Supplier<Deployment> newDeployment;
  private volatile List<Listener> listeners = List.of();
  private volatile List<Supervisor> running = List.of();

  Listeners(
      LifecycleOrder order,
      ClusterSetup setup,
      Supplier<List<Listener>> search,
      Supplier<Deployment> newDeployment) {
    this.order = order;
    this.setup = setup;
    this.search = search;
    this.newDeployment = newDeployment;
  }

  @Override
  public void afterSingletonsInstantiated() {
    listeners = search.get();
    if (!listeners.isEmpty()) {
      order.beforeStart();
    }
  }

  @Override
  public synchronized void start() {
    if (isRunning()) {
      return;
    }
    ShutdownLog.install();
    if (!listeners.isEmpty()) {
      setup.run(this::prepare);
    }
    running = listeners.stream().map(Supervisor::start).toList();
    try {
      if (!setup.isPending()) {
        running.forEach(Supervisor::awaitStart);
      }
    } catch (RuntimeException e) {
      if (!setup.tolerates(e)) { // otherwise the supervisors keep trying
        stop();
        throw e;
      }
    }
    if (isRunning()) {
      order.started();
    }
  }

  @Override
  public synchronized void stop() {
    running.forEach(Supervisor::stop); // all drain at the same time
    running.forEach(Supervisor::awaitStop);
    running = List.of();
    order.drained();
  }

  @Override
  public boolean isRunning() {
    return !running.isEmpty();
  }

  List<Listener> all() {
    return listeners;
  }

  Deployment deployment() {
    Deployment deployment = newDeployment.get();
    listeners.forEach(listener -> listener.addTo(deployment));
    return deployment;
  }

  /** Returns the queues whose listeners get no jobs at this moment, with the reason. */
  Map<String, String> troubles() {
    Map<String, String> troubles = new TreeMap<>();
    running.forEach(one -> one.trouble().ifPresent(reason -> troubles.put(one.queue(), reason)));
    return troubles;
  }

  /** Creates the missing queues, and writes the schedules. */
  private void prepare() {
    try {
      deployment().start();
      listeners.forEach(Listener::deleteScheduleIfOff);
    } catch (FastQueueException e) {
      throw ListenerException.of("The listeners cannot start", "QUEUE", e);
    }
  }
}
