package com.github.fastqueue;

import com.github.fastqueue.internal.util.Checks;
import com.github.fastqueue.internal.util.Clock;
import com.github.fastqueue.internal.util.Errors;
import com.github.fastqueue.internal.worker.WorkSettings;
import java.time.Duration;
import java.util.Objects;
import java.util.concurrent.ThreadFactory;
import java.util.function.Consumer;

/** How a worker runs the jobs of one queue. */
public final class WorkOptions {

  final WorkSettings settings = new WorkSettings();

  WorkOptions() {}

  /**
   * How many jobs run at a time, each in a thread, up to 100,000. Default: 1, or all slots of a
   * worker that has {@link Worker#concurrency}.
   */
  public WorkOptions concurrency(int concurrency) {
    settings.concurrency = Checks.range("concurrency", concurrency, 1, 100_000);
    return this;
  }

  /**
   * The time until other workers get the jobs of a worker that has died, from 2 seconds to 12
   * hours. Jobs can take longer. Default: 30 s, whatever the setting of the queue is.
   */
  public WorkOptions visibilityTimeout(Duration timeout) {
    settings.visibility =
        Checks.range(
            "visibilityTimeout in seconds",
            Checks.wholeSeconds("visibilityTimeout", timeout),
            2,
            43_200);
    return this;
  }

  /**
   * The time after which the thread of a job is interrupted. Two seconds later, its attempt has
   * failed. <b>A handler that ignores the interrupt goes on beside its retry,</b> so call {@link
   * Job#check} in long loops. Default: null, which means no limit.
   */
  public WorkOptions timeLimit(Duration limit) {
    settings.timeLimit = limit == null ? Clock.NEVER : Checks.seconds("timeLimit", limit);
    if (settings.timeLimit == 0) {
      throw Errors.invalid("timeLimit must be above 0. Give null for no limit.");
    }
    return this;
  }

  /**
   * The time that running jobs get after a stop. Then they are interrupted, and use no attempt.
   * Keep it below the time after which your platform kills the process. Default: 30 s.
   */
  public WorkOptions drainTime(Duration time) {
    settings.drainTime = Checks.seconds("drainTime", time);
    return this;
  }

  /**
   * Lets a job that was cancelled or has lost its lease count towards the concurrency until its
   * handler returns or reaches the time limit. Use it if the concurrency protects a resource, such
   * as a GPU. By default, another job gets the slot after two seconds.
   */
  public WorkOptions keepSlot() {
    settings.keepSlot = true;
    return this;
  }

  /**
   * Gives each batch of {@link Worker#addBatch} the jobs of only one group. Jobs without a group
   * form batches of their own. Default: groups are mixed until a whole batch pauses its groups.
   */
  public WorkOptions byGroup() {
    settings.byGroup = true;
    return this;
  }

  /** Adds middleware around the handler. The first one is the outermost. */
  public WorkOptions middleware(Middleware middleware) {
    settings.middleware.add(Objects.requireNonNull(middleware, "middleware"));
    return this;
  }

  /** Does what {@link Worker#untilEmpty} does, for all queues of the worker. */
  public WorkOptions untilEmpty() {
    settings.untilEmpty = true;
    return this;
  }

  /**
   * Creates the threads of jobs, such as {@code Thread.ofVirtual().factory()}. Default: null, which
   * means daemon threads, so that a job that hangs cannot keep the JVM alive.
   */
  public WorkOptions threadFactory(ThreadFactory factory) {
    settings.threadFactory = factory;
    return this;
  }

  /**
   * A check that runs in the job's thread before each step, wait and call. If it throws, the job is
   * dead with {@code invalid_step}. A framework can so reject a step inside a transaction, which
   * would stay saved after a rollback. If it throws in a ForkJoin thread that waits inside another
   * step, the job runs again instead. Default: none.
   */
  public WorkOptions beforeStep(Runnable check) {
    settings.beforeStep = Objects.requireNonNull(check, "check");
    return this;
  }

  /**
   * Wraps the function of each step, in the thread that runs it. A framework can so follow a job
   * into other threads. Default: none.
   */
  public WorkOptions aroundStep(Middleware wrapper) {
    settings.aroundStep = Objects.requireNonNull(wrapper, "wrapper");
    return this;
  }

  /**
   * Runs in the thread of each {@link Job#send}, and gets an action that drops this follow-up job.
   * A framework can call the action after a rollback, until the handler returns. Default: none.
   */
  public WorkOptions afterFollowUp(Consumer<Runnable> observer) {
    settings.afterFollowUp = Objects.requireNonNull(observer, "observer");
    return this;
  }
}
