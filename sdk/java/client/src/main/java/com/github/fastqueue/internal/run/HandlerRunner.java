package com.github.fastqueue.internal.run;

import static com.github.fastqueue.internal.Access.JOBS;

import com.github.fastqueue.FastQueueException;
import com.github.fastqueue.GiveUp;
import com.github.fastqueue.Handler;
import com.github.fastqueue.Middleware;
import com.github.fastqueue.RetryAfter;
import com.github.fastqueue.Tracer;
import com.github.fastqueue.internal.http.QueueRef;
import com.github.fastqueue.internal.util.Causes;
import com.github.fastqueue.internal.util.Clock;
import java.util.List;
import java.util.Map;
import java.util.Objects;

/**
 * Runs a queue's handler with its middleware for one job, and turns the outcome into an {@link
 * Ending}. Workers, tests of handlers and deploy checks use it.
 */
public final class HandlerRunner<I, O> {
  private final QueueRef<I, O> queue;
  private final Handler<I, O> handler;
  private final List<Middleware> outer; // the worker can still add some until it starts
  private final List<Middleware> inner;

  public HandlerRunner(
      QueueRef<I, O> queue, Handler<I, O> handler, List<Middleware> outer, List<Middleware> inner) {
    this.queue = queue;
    this.handler = Objects.requireNonNull(handler, "handler");
    this.outer = outer;
    this.inner = inner;
  }

  /** Returns null if the worker no longer has the message. */
  public Ending run(JobRun job) {
    Tracer.Span span = job.settings.tracing.process(job.view);
    Throwable failure = null;
    try {
      return attempt(job);
    } catch (Throwable error) {
      failure = Ending.isStop(job, error) ? null : error;
      return Ending.afterError(job, error);
    } finally {
      span.end(failure);
    }
  }

  /** Throws the error of the job. If its steps have ended the run, they decide. */
  public Ending attempt(JobRun job) throws Exception {
    Object value = null;
    job.beganAt = Clock.now();
    job.cancellation.enter();
    try {
      I data = payload(queue, job);
      value = job.host.callHandler(List.of(job), () -> call(job, data, 0));
    } catch (Throwable error) {
      job.host.pauseFor(Map.of(job, error));
      if (!job.close(false) && endsWith(job, error)) {
        throw error;
      }
    } finally {
      job.cancellation.leave();
      JOBS.forgetFilling();
      var _ = Thread.interrupted(); // it must not reach the log or the next job
    }
    if (job.close(true)) {
      return job.usedFlow().ending();
    }
    if (job.wantsRetry) {
      throw new IllegalStateException(
          "swallowed_retry: middleware has caught the job's RetryAfter. Throw the error again.");
    }
    checkFinished(value); // middleware can replace the value
    return Ending.afterReturn(job, value, queue.results);
  }

  /** Reports whether the handler's error ends the run. Otherwise, its steps have ended it. */
  private static boolean endsWith(JobRun job, Throwable error) {
    GiveUp death = Causes.deathInTransaction(error);
    if (death != null) {
      throw death;
    }
    Flow flow = job.usedFlow();
    if (flow == null) {
      return true;
    }
    flow.guard.checkFailure(error);
    flow.failureSends.save(error);
    return !flow.hasEnded();
  }

  static <I> I payload(QueueRef<I, ?> queue, JobRun job) {
    try {
      return queue.payloads.decodePayload(job.message.text("Body"));
    } catch (FastQueueException e) {
      throw JOBS.fromLibrary(new GiveUp("invalid_payload: " + e.getMessage()));
    }
  }

  private Object call(JobRun job, I data, int depth) throws Exception {
    if (depth < outer.size() + inner.size()) {
      Middleware next = depth < outer.size() ? outer.get(depth) : inner.get(depth - outer.size());
      return next.around(job.view, job.followUps.repeatable(() -> call(job, data, depth + 1)));
    }
    Object value = null;
    job.wantsRetry = false;
    try {
      value = handler.handle(data, job.view);
      if (value instanceof GiveUp || value instanceof RetryAfter) {
        throw (RuntimeException) value; // returned instead of thrown
      }
      job.cancellation.checkReturn();
    } catch (Throwable error) {
      job.host.pauseFor(Map.of(job, error));
      if (job.usedFlow() == null || !job.usedFlow().hasEnded()) {
        job.wantsRetry =
            Causes.decision(error) instanceof RetryAfter retry
                && (JOBS.isSnooze(retry) || !job.lastAttempt());
        throw error;
      }
    }
    if (job.usedFlow() != null) {
      job.usedFlow().ending(); // middleware sees the step's own error instead of RunEnded
    }
    checkFinished(value);
    return value;
  }

  static void checkFinished(Object value) {
    String problem = UnfinishedValues.problem(value);
    if (problem != null) {
      throw JOBS.fromLibrary(new GiveUp("invalid_result: The handler" + problem));
    }
  }
}
