package com.github.fastqueue.spring;

import com.github.fastqueue.DeployCheck;
import com.github.fastqueue.Deployment;
import com.github.fastqueue.FastQueueException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.springframework.beans.factory.config.BeanFactoryPostProcessor;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.context.SmartLifecycle;
import org.springframework.core.env.Environment;

/**
 * Turns the start of an application into a check, an export or a sync, if a property asks for that.
 * Otherwise, it does nothing.
 *
 * <p>A {@link DeployCheck} begins before the application's beans exist, so that these change no
 * queue. The commands run in the first phase and end the JVM, so no listener, web server, scheduled
 * method or runner starts.
 */
final class DeployCommands implements BeanFactoryPostProcessor, SmartLifecycle {
  private final Environment environment;
  private ConfigurableListableBeanFactory beans;
  private boolean checks;
  private boolean syncs;
  private String exportFile;
  private DeployCheck check; // null in an ordinary start

  DeployCommands(Environment environment) {
    this.environment = environment;
  }

  @Override
  public void postProcessBeanFactory(ConfigurableListableBeanFactory beans) {
    this.beans = beans;
    checks = environment.getProperty("fastqueue.check.enabled", Boolean.class, false);
    syncs = environment.getProperty("fastqueue.sync.enabled", Boolean.class, false);
    exportFile = environment.getProperty("fastqueue.export.file", "");
    if (checks || deploys()) {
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
    boolean isOk = true;
    if (checks) {
      isOk = passes();
      System.out.println(isOk ? "The check has passed." : "The check has failed.");
    }
    if (isOk && deploys()) {
      isOk = deploy();
    }
    System.out.flush();
    // System.exit would wait for Boot's shutdown hook, which can wait for the end of this start.
    Runtime.getRuntime().halt(isOk ? 0 : 1);
  }

  @Override
  public void stop() {}

  @Override
  public boolean isRunning() {
    return false;
  }

  private boolean deploys() {
    return syncs || !exportFile.isEmpty();
  }

  private boolean deploy() {
    FastQueueProperties properties = beans.getBean(FastQueueProperties.class);
    if (!properties.listeners().enabled()) {
      System.err.println(
          "A sync or export needs the listeners. Set fastqueue.listeners.enabled=true.");
      return false;
    }
    if (properties.appNameOrDefault(environment) == null) {
      System.err.println(
          "A sync or export needs the name of the app. Set spring.application.name or"
              + " fastqueue.app-name to up to 60 characters without a slash.");
      return false;
    }
    try {
      Deployment deployment = beans.getBean(Listeners.class).deployment();
      if (!exportFile.isEmpty()) {
        Files.writeString(Path.of(exportFile), deployment.export() + "\n");
      }
      if (syncs) {
        List<String> changes = deployment.sync(properties.sync().prune());
        System.out.println(changes.isEmpty() ? "Nothing to change." : String.join("\n", changes));
      }
      return true;
    } catch (IOException e) {
      System.err.println("The export cannot be written: " + e);
    } catch (FastQueueException e) {
      System.err.println(e.getMessage());
    }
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
