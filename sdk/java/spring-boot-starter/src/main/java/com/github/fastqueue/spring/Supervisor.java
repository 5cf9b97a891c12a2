package com.github.fastqueue.spring;

import com.github.fastqueue.FastQueueException;
import com.github.fastqueue.Worker;
import java.lang.System.Logger.Level;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutionException;

/**
 * Keeps the worker of one listener running, in a thread that an interrupt stops.
 *
 * <p>A worker ends if its queue or right goes away. No probe restarts the application for that, so
 * new workers try until both are back. Other listeners have their own, and go on.
 */
final class Supervisor {
  private static final System.Logger LOG = System.getLogger("fastqueue");
  private static final Duration RESTART_DELAY = Duration.ofSeconds(5);

  private final Listener listener;
  private final Thread thread;
  private final CompletableFuture<Void> started = new CompletableFuture<>();
  private final CompletableFuture<Void> stopped = new CompletableFuture<>();
  private volatile Worker worker; // null unless a node has accepted it
  private volatile String failure = "not connected";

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
    try {
      started.join();
    } catch (CompletionException e) {
      throw listener.cannotStart(e.getCause());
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
      stopped.join();
    }
  }

  /** Returns why the listener gets no jobs at this moment. */
  Optional<String> trouble() {
    Worker current = worker;
    if (current == null) {
      return Optional.of(failure);
    }
    return current.isConnected() ? Optional.empty() : Optional.of("not connected");
  }

  private void run() {
    try {
      while (true) {
        runWorker();
        Thread.sleep(RESTART_DELAY.toMillis());
        restoreQueue();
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
      LOG.log(Level.ERROR, "The queue " + queue() + " cannot be created again: " + e.getMessage());
    }
  }

  /** The worker logs its error. */
  private void runWorker() throws InterruptedException {
    try (Worker next = listener.newWorker()) {
      worker = next.start();
      LOG.log(Level.INFO, listener + " listens to the queue " + queue());
      started.complete(null);
      next.ended().get();
    } catch (ExecutionException e) {
      fail(e.getCause());
    } catch (RuntimeException e) {
      fail(e);
    }
  }

  private void fail(Throwable cause) {
    failure = String.valueOf(cause.getMessage());
    worker = null;
    started.completeExceptionally(cause);
  }
}
