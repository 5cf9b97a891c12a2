package com.github.fastqueue;

import static com.github.fastqueue.Support.until;

import com.github.fastqueue.internal.util.Threads;
import java.util.concurrent.FutureTask;
import java.util.concurrent.atomic.AtomicBoolean;

/** Runs steps beside a handler. */
final class BackgroundSteps {
  private BackgroundSteps() {}

  /** Starts a step in another thread, and returns when its function has begun or is skipped. */
  static Thread start(Job job, String name, int attempts, Job.Action function)
      throws InterruptedException {
    var hasBegun = new AtomicBoolean();
    Job.Action marked =
        () -> {
          hasBegun.set(true);
          function.run();
        };
    var task = new FutureTask<Void>(() -> job.step(name, marked, attempts), null);
    Thread thread = Threads.start(name, task);
    until(name + " has begun", () -> hasBegun.get() || task.isDone());
    return thread;
  }

  /** Starts a step that does its work only after something else has ended the run. */
  static void outlastRun(Job job, String name, int attempts, Job.Action work)
      throws InterruptedException {
    start(
        job,
        name,
        attempts,
        () -> {
          until("the run has ended", job.run.usedFlow()::hasEnded);
          work.run();
        });
  }
}
