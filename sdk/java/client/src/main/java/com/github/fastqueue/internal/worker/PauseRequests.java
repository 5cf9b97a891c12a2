package com.github.fastqueue.internal.worker;

import static com.github.fastqueue.internal.Access.JOBS;

import com.github.fastqueue.FastQueueException;
import com.github.fastqueue.RetryAfter;
import com.github.fastqueue.internal.run.JobRun;
import com.github.fastqueue.internal.util.Causes;
import com.github.fastqueue.internal.util.Checks;
import com.github.fastqueue.internal.util.Clock;
import com.github.fastqueue.internal.util.Log;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.WeakHashMap;
import java.util.concurrent.CompletableFuture;

/**
 * Sends the pauses of a queue or group that jobs ask for with {@link RetryAfter}, as lease
 * renewals.
 *
 * <p>No job of the queue begins until the node has answered. Only then does the worker return the
 * affected jobs, because a return could overtake the renewal. The monitor of {@link IsolationGate}
 * guards the fields.
 */
final class PauseRequests {
  private static final double LOG_INTERVAL_SECONDS = 60;

  int unanswered;

  private final QueueSlots slots;
  private final LeaseOperations receipts;
  // The error of a step comes again as the error of its run.
  private final Map<JobRun, Set<RetryAfter>> seen = new WeakHashMap<>();
  private double loggedAt = Clock.LONG_AGO;

  PauseRequests(QueueSlots slots, LeaseOperations receipts) {
    this.slots = slots;
    this.receipts = receipts;
  }

  List<CompletableFuture<?>> send(Map<JobRun, Throwable> errors) {
    var answers = new ArrayList<CompletableFuture<?>>();
    errors.forEach((job, error) -> Causes.pauses(error).forEach(p -> answers.add(send(job, p))));
    return answers;
  }

  private CompletableFuture<?> send(JobRun job, RetryAfter retry) {
    var answer = new CompletableFuture<FastQueueException>();
    long seconds = Checks.wholeSeconds("delay", retry.delay());
    var pause = Map.of("Scope", JOBS.pauseScope(retry), "Seconds", seconds);
    synchronized (IsolationGate.GATE) {
      if (!seen.computeIfAbsent(job, key -> new HashSet<>()).add(retry)) {
        return CompletableFuture.completedFuture(null);
      }
      unanswered++;
    }
    log(job, JOBS.pauseScope(retry), seconds);
    double deadline = Clock.now() + receipts.visibility;
    receipts.renew(job, Map.of("Pause", pause), deadline, answer::complete);
    return answer.thenAccept(error -> answered(job, JOBS.pauseScope(retry), error));
  }

  private void log(JobRun job, String scope, long seconds) {
    boolean isGroup = scope.equals("group");
    synchronized (IsolationGate.GATE) {
      if (Clock.now() < loggedAt + LOG_INTERVAL_SECONDS) {
        return;
      }
      loggedAt = Clock.now();
    }
    String what = isGroup ? "the group " + job.group().orElse("(none)") : "its queue";
    Log.info(job + " pauses " + what + " for " + seconds + " s");
  }

  private void answered(JobRun job, String scope, FastQueueException error) {
    synchronized (IsolationGate.GATE) {
      if (error == null) {
        slots.returnUnbegun(one -> scope.equals("queue") || one.job.group().equals(job.group()));
      }
      unanswered--;
      slots.resume();
    }
    if (error != null && job.settings.once.isNew("pause " + error.code(), job.queue())) {
      Log.error(job + " cannot pause its " + scope + ". " + error.getMessage());
    }
  }
}
