package com.github.fastqueue.internal.run;

import static com.github.fastqueue.internal.Access.JOBS;

import com.github.fastqueue.BatchHandler;
import com.github.fastqueue.FastQueueException;
import com.github.fastqueue.GiveUp;
import com.github.fastqueue.RunEnded;
import com.github.fastqueue.Tracer;
import com.github.fastqueue.internal.http.QueueRef;
import com.github.fastqueue.internal.util.Causes;
import com.github.fastqueue.internal.util.Errors;
import com.github.fastqueue.internal.util.Fields;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;

/**
 * Runs a queue's batch handler, and turns the outcome into an {@link Ending} for each job. Workers
 * and tests of handlers use it.
 */
public record BatchHandlerRunner<I>(
    QueueRef<I, ?> queue, BatchHandler<I> handler, int size, double waitSeconds) {
  /** Rejects or warns of settings that do not suit batches. */
  public void checkQueue(boolean byGroup) {
    Fields details;
    try {
      details = queue.api.queueDetails(queue.name());
    } catch (FastQueueException e) {
      if (Errors.isTemporary(e)) {
        return; // the stream decides whether an outage ends the worker
      }
      throw e;
    }
    if (details.flag("fifo")) {
      throw Errors.invalid("The " + queue + " is FIFO, so its jobs cannot run in batches.");
    }
    for (String limit : List.of("max_leased", "max_per_second", "max_per_period")) {
      double periods = limit.equals("max_per_second") ? Math.max(waitSeconds, 1) : 1;
      if (details.number(limit) > 0 && details.number(limit) * periods < size) {
        warn(
            limit + " of the " + queue + " counts jobs, and is below the batch size " + size + ".");
      }
    }
    if (details.number("max_attempts") == 1 && size > 1) {
      warn("max_attempts of the " + queue + " is 1, so one bad job makes its whole batch dead.");
    }
    if (!details.text("limited_by").isEmpty()) {
      checkLimiter(details.text("limited_by"), byGroup);
    }
  }

  /** A batch that cannot fill holds the slots of all members of its limiter while it waits. */
  private void checkLimiter(String name, boolean byGroup) {
    Fields limiter;
    try {
      limiter = queue.api.queueDetails(name);
    } catch (FastQueueException e) {
      return; // A worker needs no permission on the limiter.
    }
    var limits = new ArrayList<>(List.of("max_leased", "max_per_second", "max_per_period"));
    if (byGroup) {
      limits.addAll(List.of("max_leased_per_group", "max_per_period_per_group"));
    }
    for (String limit : limits) {
      double jobs = (double) limiter.number(limit);
      if (limit.equals("max_per_second")) { // Each tenth of a second allows an eighth of the rate.
        double inSteps = Math.ceil(jobs / 8) * Math.floor(10 * waitSeconds + 1);
        jobs = Math.min(jobs * Math.max(waitSeconds, 1), inSteps);
      }
      if (jobs > 0 && jobs < size) {
        warn(
            "%s of the limiter %s lets a batch of the %s collect only %d of %d jobs"
                    .formatted(limit, name, queue, (long) jobs, size)
                + ", and other members can wait meanwhile. Lower the size.");
      }
    }
  }

  private void warn(String text) {
    queue.api.settings.once.warn("batch", text, text);
  }

  /** An ending is null if the worker no longer has the message. */
  public Map<JobRun, Ending> run(List<JobRun> jobs) {
    var errors = new LinkedHashMap<JobRun, Throwable>();
    var spans = new ArrayDeque<Map.Entry<JobRun, Tracer.Span>>();
    try {
      jobs.forEach(job -> spans.push(Map.entry(job, job.settings.tracing.process(job.view))));
      Map<JobRun, Ending> endings = attempt(jobs, errors);
      jobs.get(0).host.pauseFor(errors);
      errors.forEach((job, error) -> endings.put(job, Ending.afterError(job, error)));
      errors.keySet().removeIf(job -> job.isInterrupted); // a stop is no failure in a trace
      return endings;
    } finally {
      spans.forEach(span -> span.getValue().end(errors.get(span.getKey())));
    }
  }

  /** Returns the endings of the jobs that are done, and adds the errors of the others. */
  public Map<JobRun, Ending> attempt(List<JobRun> all, Map<JobRun, Throwable> errors) {
    var data = new ArrayList<I>();
    var jobs = new ArrayList<JobRun>();
    for (JobRun job : all) {
      job.isInBatch = true;
      try {
        I payload = HandlerRunner.payload(queue, job);
        handler.check(payload, job.view);
        job.view.check();
        data.add(payload);
        jobs.add(job);
      } catch (Throwable error) {
        errors.put(job, error);
      }
    }
    List<?> results = jobs.isEmpty() ? List.of() : call(data, jobs);
    var endings = new HashMap<JobRun, Ending>();
    for (int i = 0; i < jobs.size(); i++) {
      try {
        endings.put(jobs.get(i), end(jobs.get(i), results.get(i)));
      } catch (Throwable error) {
        errors.put(jobs.get(i), error);
      }
    }
    return endings;
  }

  /** Returns one result or error for each job. */
  private List<?> call(List<I> data, List<JobRun> jobs) {
    JobHost host = jobs.get(0).host;
    Cancellation cancellation = Cancellation.afterAll(jobs);
    cancellation.enter();
    try {
      Callable<Object> run =
          () -> handler.handle(Collections.unmodifiableList(data), JobRun.views(jobs));
      var results = (List<?>) host.callHandler(jobs, run);
      cancellation.checkReturn();
      if (results != null && results.size() != jobs.size()) {
        throw new IllegalStateException(
            "invalid_result: The handler has returned %s results for %s jobs."
                .formatted(results.size(), jobs.size()));
      }
      return results == null ? Collections.nCopies(jobs.size(), null) : new ArrayList<>(results);
    } catch (Throwable error) {
      boolean pausesGroup =
          Causes.pauses(error).stream().anyMatch(p -> JOBS.pauseScope(p).equals("group"));
      if (pausesGroup && jobs.stream().map(JobRun::group).distinct().count() > 1) {
        host.separateGroups();
      }
      jobs.stream()
          .filter(job -> !job.view.cancelled())
          .skip(1)
          .forEach(job -> job.logsStack = false);
      return Collections.nCopies(jobs.size(), jobs.size() == 1 ? error : shared(error));
    } finally {
      cancellation.leave();
      JOBS.forgetFilling();
      var _ = Thread.interrupted(); // it must not reach the log or the next batch
    }
  }

  /** What makes one job dead is an ordinary error for its batch, whose other jobs may be fine. */
  private static Throwable shared(Throwable error) {
    if (error instanceof RunEnded) {
      return new IllegalStateException("invalid_step: a job of the batch has used a step or wait");
    }
    if (Causes.decision(error) instanceof GiveUp) {
      var ordinary = new IllegalStateException(FailureReason.describe(error));
      ordinary.addSuppressed(error);
      return ordinary;
    }
    return error;
  }

  private Ending end(JobRun job, Object result) throws Throwable {
    if (job.close(!(result instanceof Throwable))) {
      return job.usedFlow().ending();
    }
    if (result instanceof Throwable error) {
      throw error;
    }
    HandlerRunner.checkFinished(result);
    return Ending.afterReturn(job, result, queue.results);
  }
}
