package com.github.fastqueue.spring;

import com.github.fastqueue.FastQueueException;
import com.github.fastqueue.Framework;
import java.lang.System.Logger.Level;
import java.util.ArrayList;
import java.util.List;
import java.util.function.BooleanSupplier;

/**
 * Creates queues and writes schedules. If the cluster is down during the start of the application,
 * a thread repeats that work until it has succeeded. The order stays, because a subscriber needs
 * its topic, and the settings of a queue's bean must win over the defaults of its listener.
 */
final class ClusterSetup implements AutoCloseable {
  private final BooleanSupplier hasStarted;
  private final ThreadLocal<Boolean> isInTask = ThreadLocal.withInitial(() -> false);

  // The monitor guards both.
  private final List<Runnable> pending = new ArrayList<>();
  private Thread thread; // runs while tasks are pending

  ClusterSetup(BooleanSupplier hasStarted) {
    this.hasStarted = hasStarted;
  }

  /** Runs a task now, or later if the cluster is down. */
  void run(Runnable task) {
    if (isInTask.get() || hasStarted.getAsBoolean()) {
      task.run();
    } else if (isPending() || !attempt(task)) {
      postpone(task);
    }
  }

  synchronized boolean isPending() {
    return !pending.isEmpty();
  }

  /** Reports whether the application starts despite an error. */
  boolean tolerates(RuntimeException error) {
    Throwable cause = error instanceof ListenerException ? error.getCause() : error;
    return cause instanceof FastQueueException.Unavailable
        || cause instanceof FastQueueException.Upgrade;
  }

  @Override
  public synchronized void close() {
    pending.clear();
    if (thread != null) {
      thread.interrupt();
    }
  }

  /** Returns false if the cluster is down or too old, and throws other errors. */
  private boolean attempt(Runnable task) {
    isInTask.set(true);
    try {
      task.run();
      return true;
    } catch (RuntimeException e) {
      if (!tolerates(e)) {
        throw e;
      }
      Framework.log(Level.WARNING, "Queues and schedules wait for the cluster. " + e.getMessage());
      return false;
    } finally {
      isInTask.remove();
    }
  }

  private synchronized void postpone(Runnable task) {
    pending.add(task);
    if (pending.size() == 1) {
      thread = new Thread(this::repeat, "fastqueue-setup");
      thread.setDaemon(true);
      thread.start();
    }
  }

  private void repeat() {
    try {
      do {
        Thread.sleep(Supervisor.RESTART_DELAY_MILLIS);
      } while (!attemptAll());
    } catch (InterruptedException expected) {
      // The application stops.
    }
  }

  /** Returns true if no task is left. A task that the cluster rejects does not block the others. */
  private boolean attemptAll() {
    List<Runnable> done = new ArrayList<>();
    for (Runnable task : copyOfPending()) {
      try {
        if (Thread.currentThread().isInterrupted() || !attempt(task)) {
          break;
        }
        done.add(task);
      } catch (RuntimeException e) {
        Framework.log(Level.ERROR, "A queue or schedule cannot be set up: " + e.getMessage());
      }
    }
    synchronized (this) {
      pending.removeAll(done);
      return pending.isEmpty();
    }
  }

  private synchronized List<Runnable> copyOfPending() {
    return List.copyOf(pending);
  }
}
