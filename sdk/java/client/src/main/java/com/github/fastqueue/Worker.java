package com.github.fastqueue;

import com.github.fastqueue.internal.http.QueueRef;
import com.github.fastqueue.internal.run.BatchHandlerRunner;
import com.github.fastqueue.internal.run.HandlerRunner;
import com.github.fastqueue.internal.util.Checks;
import com.github.fastqueue.internal.util.Errors;
import com.github.fastqueue.internal.worker.StopSignals;
import com.github.fastqueue.internal.worker.WorkSettings;
import com.github.fastqueue.internal.worker.WorkerRun;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutionException;
import java.util.function.Consumer;

/**
 * Runs the jobs of one or more queues. It renews their leases, and outlives failures of the
 * cluster. It ends with an error only if its credential is rejected, a queue or right is missing,
 * or its first connection cannot be made within the retry timeout.
 *
 * <p>Set it up in one thread, and then call {@link #run} or {@link #start}. A worker runs once.
 */
public final class Worker implements AutoCloseable {
  final List<WorkerRun.Assignment> assignments = new ArrayList<>();
  private final List<Middleware> middleware = new ArrayList<>();
  private final WorkerRun workerRun = new WorkerRun();
  private int concurrency;
  private boolean inOrder;
  private boolean untilEmpty;
  private volatile boolean hasStarted;

  /** Creates a worker without queues. */
  public Worker() {}

  /**
   * Limits the jobs of all queues together. A job that waits for a slot uses neither an attempt nor
   * its time limit. Default: no limit, so each queue has its own slots.
   */
  public Worker concurrency(int concurrency) {
    checkNew();
    this.concurrency = Checks.range("concurrency", concurrency, 1, 100_000);
    return this;
  }

  /**
   * Gives a free slot to the first queue that has a job, so later ones wait while earlier ones are
   * busy. It needs {@link #concurrency}. Default: the queues take turns.
   */
  public Worker inOrder() {
    checkNew();
    inOrder = true;
    return this;
  }

  /** Adds middleware around each handler, and around the middleware of its queue. */
  public Worker middleware(Middleware middleware) {
    checkNew();
    this.middleware.add(Objects.requireNonNull(middleware, "middleware"));
    return this;
  }

  /**
   * Ends the worker when none of its queues has a ready or leased job. It does not wait for paused
   * queues or delayed jobs, such as retries.
   */
  public Worker untilEmpty() {
    checkNew();
    untilEmpty = true;
    return this;
  }

  /** Adds a queue. One of its jobs runs at a time, unless the worker has {@link #concurrency}. */
  public <I, O> Worker add(JobQueue<I, O> queue, Handler<I, O> handler) {
    return add(queue, handler, o -> {});
  }

  /** Adds a queue with options. */
  public <I, O> Worker add(
      JobQueue<I, O> queue, Handler<I, O> handler, Consumer<WorkOptions> options) {
    WorkSettings given = prepare(queue, options);
    if (given.byGroup) {
      throw Errors.invalid("byGroup is an option of batches. Remove it, or give a batch size.");
    }
    var handling = new HandlerRunner<>(queue.ref, handler, middleware, given.middleware);
    assignments.add(new WorkerRun.Assignment(queue.ref, handling, null, given));
    return this;
  }

  /**
   * Adds a queue whose jobs run in batches, without steps or middleware. Its concurrency counts
   * batches, is 2 by default, and is apart from {@link #concurrency}.
   *
   * @param size the most jobs in a batch, up to 1,000
   * @param wait how long the first job waits for its batch to fill, up to a minute
   */
  public <I> Worker addBatch(
      JobQueue<I, ?> queue,
      int size,
      Duration wait,
      BatchHandler<I> handler,
      Consumer<WorkOptions> options) {
    WorkSettings given = prepare(queue, o -> options.accept(o.concurrency(2)));
    Objects.requireNonNull(handler, "handler");
    Checks.range("The batch size", size, 1, 1000);
    Checks.range("With this batch size, concurrency", given.concurrency, 1, 100_000 / size - 1);
    Checks.range("The batch wait in seconds", Checks.wholeSeconds("The batch wait", wait), 0, 60);
    var batch = new BatchHandlerRunner<>(queue.ref, handler, size, Checks.seconds("wait", wait));
    assignments.add(new WorkerRun.Assignment(queue.ref, null, batch, given));
    return this;
  }

  private WorkSettings prepare(JobQueue<?, ?> queue, Consumer<WorkOptions> options) {
    checkNew();
    for (WorkerRun.Assignment other : assignments) {
      QueueRef<?, ?> known = other.queue();
      if (known.name().equals(queue.name())
          && known.api.settings.addresses.equals(queue.client.settings.addresses)) {
        throw Errors.invalid(
            "The queue "
                + queue.name()
                + " has two handlers, and each job would reach only one."
                + " Use concurrency for more jobs at a time, or a topic for a copy each.");
      }
    }
    var builder = new WorkOptions();
    WorkSettings given = builder.settings;
    given.framework = queue.client.framework;
    if (given.framework != null) {
      given.framework.configure(builder);
    }
    options.accept(builder);
    queue.client.handled.add(queue.name());
    untilEmpty |= given.untilEmpty;
    return given;
  }

  /**
   * Runs jobs until the worker has stopped. An interrupt of the calling thread stops it, too.
   *
   * <p>In the main thread, it takes over SIGTERM and Ctrl-C: it finishes its jobs and returns, and
   * <b>your program must then exit.</b> A second signal ends the drain time. In another thread, it
   * finishes its jobs when the JVM shuts down.
   *
   * @throws FastQueueException if the worker has ended with an error
   */
  public void run() {
    if (DeployCheck.isActive()) {
      return;
    }
    boolean isMain = Thread.currentThread().getName().equals("main");
    Runnable restore =
        isMain ? StopSignals.takeOver(workerRun::stop) : StopSignals.onShutdown(this::close);
    try {
      begin();
      await(workerRun.ended);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    } finally {
      restore.run();
    }
  }

  /**
   * Starts the worker in the background, and returns when a node has accepted all its queues. The
   * worker keeps the JVM alive, so <b>call {@link #close} when your application shuts down.</b>
   *
   * @throws FastQueueException if a queue or right is missing, the credential is rejected, or no
   *     node has responded within the retry timeout. The worker has then ended
   */
  public Worker start() {
    if (DeployCheck.isActive()) {
      return this;
    }
    begin();
    workerRun.expectConfirmation();
    try {
      await(workerRun.confirmed);
      checkQueues();
    } catch (InterruptedException e) {
      throw Errors.interrupted(e);
    }
    return this;
  }

  /** Begins a graceful stop, and returns at once. Any thread or job can call it. */
  public void stop() {
    workerRun.stop(false);
  }

  /**
   * Stops gracefully, and waits for that. Call it before you close what the jobs need. It does not
   * throw the error of the worker, which {@link #ended} has. In a handler, use {@link #stop}.
   */
  @Override
  public void close() {
    stop();
    if (hasStarted) {
      try {
        workerRun.ended.join();
      } catch (CompletionException ignored) {
        // The caller can get the error from ended().
      }
    }
  }

  /** Returns a future that completes when the worker has ended, also with its error. */
  public CompletableFuture<Void> ended() {
    return workerRun.ended.copy();
  }

  /** Reports whether the worker has started, and has not ended. */
  public boolean isRunning() {
    return hasStarted && !workerRun.ended.isDone();
  }

  /** Reports whether the worker has its connections at this moment. */
  public boolean isConnected() {
    return isRunning() && workerRun.isConnected();
  }

  private void begin() {
    checkNew();
    if (assignments.isEmpty()) {
      throw Errors.invalid("A worker needs a queue. Call add first.");
    }
    if (inOrder && concurrency == 0) {
      throw Errors.invalid(
          "inOrder needs concurrency, because each queue has its own slots without it.");
    }
    for (WorkerRun.Assignment one : assignments) {
      if (one.batch() != null) {
        if (!middleware.isEmpty() || !one.options().middleware.isEmpty()) {
          throw Errors.invalid("Middleware wraps one job, so batches need a worker without it.");
        }
        one.batch().checkQueue(one.options().byGroup);
      }
    }
    StopSignals.watchShutdown();
    workerRun.start(assignments, concurrency, !inOrder, untilEmpty);
    hasStarted = true;
  }

  /** The stream confirms only the rights, and can reject a queue at any later time. */
  private void checkQueues() throws InterruptedException {
    for (WorkerRun.Assignment one : assignments) {
      QueueRef<?, ?> queue = one.queue();
      if (queue.api.readyForWorker.remove(queue.name())) {
        continue;
      }
      try {
        if (Boolean.TRUE.equals(queue.api.queueDetails(queue.name()).toMap().get("topic"))) {
          throw Errors.invalid(queue.name() + " is a topic. Use a queue that subscribes to it.");
        }
      } catch (FastQueueException e) {
        if (Thread.interrupted()) {
          close();
          throw new InterruptedException();
        }
        if (!Errors.isTemporary(e)) { // a connected worker outlasts an outage
          workerRun.fail(e);
          await(workerRun.ended);
        }
      }
    }
  }

  /** An interrupt closes the worker. */
  private void await(CompletableFuture<?> event) throws InterruptedException {
    try {
      event.get();
    } catch (InterruptedException e) {
      close();
      throw e;
    } catch (ExecutionException e) {
      throw Errors.unchecked(e.getCause());
    }
  }

  private void checkNew() {
    if (hasStarted) {
      throw Errors.invalid("The worker has started, and it runs only once. Create another one.");
    }
  }
}
