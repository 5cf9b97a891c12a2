package com.github.fastqueue.spring;

import com.github.fastqueue.FastQueueException;
import com.github.fastqueue.Framework;
import com.github.fastqueue.Worker;
import java.lang.System.Logger.Level;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.BooleanSupplier;

/**
 * Keeps the worker of one listener running, in a thread that an interrupt stops.
 *
 * <p>A worker ends if its queue or right goes away. No probe restarts the application for that, so
 * new workers try until both are back. Other listeners have their own, and go on.
 */
final class Supervisor {
  static final long RESTART_DELAY_MILLIS = 5000;

  private static final long POLL_MILLIS = 100;

  private final Listener listener;
  private final Thread thread;
  private final CompletableFuture<Void> started = new CompletableFuture<>();
  private final CompletableFuture<Void> stopped = new CompletableFuture<>();
  private volatile Worker worker; // null unless a node has accepted it
  private volatile Throwable failure;
  private boolean hasStarted;

  private Supervisor(Listener listener) {
    this.listener = listener;
    thread = new Thread(this::run, "fastqueue-listener-" + listener.queue());
    thread.setDaemon(false); // keeps an application without a web server alive
  }

  static Supervisor start(Listener listener) {
    var supervisor = new Supervisor(listener);
    supervisor.thread.start();
    return supervisor;
  }

  String queue() {
    return listener.queue();
  }

  /** Waits until a node has accepted the first worker, or throws why none has. */
  void awaitStart() {
    awaitDone(started, this::isJvmShuttingDown);
    if (!started.isDone()) {
      throw listener.cannotStart(new IllegalStateException("the JVM is shutting down"));
    }
    try {
      started.join();
    } catch (CompletionException e) {
      throw listener.cannotStart(e.getCause());
    }
  }

  /**
   * Each wait has a timeout. Otherwise Spring's shutdown hook takes this thread for stuck and does
   * not wait for it, so the JVM ends in the middle of the jobs that have begun.
   */
  private static void awaitDone(CompletableFuture<Void> future, BooleanSupplier givesUp) {
    boolean isInterrupted = false;
    try {
      while (!future.isDone() && !givesUp.getAsBoolean()) {
        try {
          future.get(POLL_MILLIS, TimeUnit.MILLISECONDS);
        } catch (InterruptedException e) {
          isInterrupted = true;
        } catch (ExecutionException | TimeoutException expected) {
          // The loop asks the future itself.
        }
      }
    } finally {
      if (isInterrupted) {
        Thread.currentThread().interrupt();
      }
    }
  }

  /** The JVM tells this only by refusing changes to its hooks. */
  private boolean isJvmShuttingDown() {
    try {
      Runtime.getRuntime().removeShutdownHook(thread);
      return false;
    } catch (IllegalStateException e) {
      return true;
    }
  }

  void stop() {
    thread.interrupt();
  }

  /**
   * An interrupt does not end this wait, because Spring would then close what the jobs use. A job
   * that exits is a crash: the drain would return it without an attempt, again and again.
   */
  void awaitStop() {
    if (!listener.isExiting()) {
      // If the JVM is already shutting down, an exit has no effect, and the other jobs go on.
      boolean canExit = !isJvmShuttingDown();
      awaitDone(stopped, () -> canExit && isJvmShuttingDown() && listener.isExiting());
    }
  }

  /** Returns why the listener gets no jobs at this moment. */
  Optional<String> trouble() {
    Worker current = worker;
    if (current == null) {
      return Optional.of(failure == null ? "not connected" : String.valueOf(failure.getMessage()));
    }
    return current.isConnected() ? Optional.empty() : Optional.of("not connected");
  }

  private void run() {
    try {
      for (boolean isRestart = false; ; isRestart = true) {
        try {
          if (isRestart) {
            Thread.sleep(RESTART_DELAY_MILLIS);
            restoreQueue();
          }
          runWorker();
        } catch (Error e) {
          if (!hasStarted) {
            throw e;
          }
          // The heap can still be full, so this needs no memory.
          failure = e;
          worker = null;
        }
      }
    } catch (InterruptedException expected) {
      // The application stops.
    } catch (Error e) {
      fail(e);
      throw e;
    } finally {
      stopped.complete(null);
    }
  }

  private void restoreQueue() throws InterruptedException {
    try {
      listener.restoreQueue();
    } catch (FastQueueException e) {
      if (Thread.interrupted()) {
        throw new InterruptedException();
      }
      Framework.log(
          Level.ERROR, "The queue " + queue() + " cannot be created again: " + e.getMessage());
    }
  }

  /** The worker logs its error. */
  private void runWorker() throws InterruptedException {
    try (Worker next = listener.newWorker()) {
      worker = next.start();
      Framework.log(Level.INFO, listener + " listens to the queue " + queue());
      started.complete(null);
      hasStarted = true;
      awaitEnd(next);
    } catch (ExecutionException e) {
      fail(e.getCause());
    } catch (RuntimeException e) {
      fail(e);
    }
  }

  /** Also polls, because a full heap can swallow the completion of a future. */
  private static void awaitEnd(Worker worker) throws InterruptedException, ExecutionException {
    CompletableFuture<Void> ended = worker.ended();
    while (worker.isRunning()) {
      try {
        ended.get(RESTART_DELAY_MILLIS, TimeUnit.MILLISECONDS);
      } catch (TimeoutException expected) {
        // The loop asks the worker itself.
      }
    }
    worker.ended().get();
  }

  private void fail(Throwable cause) {
    failure = cause;
    worker = null;
    started.completeExceptionally(cause);
  }
}
