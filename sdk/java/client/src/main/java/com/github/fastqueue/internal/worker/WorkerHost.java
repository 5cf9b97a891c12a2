package com.github.fastqueue.internal.worker;

import static com.github.fastqueue.internal.Access.ERRORS;
import static com.github.fastqueue.internal.Access.JOBS;

import com.github.fastqueue.FastQueueException;
import com.github.fastqueue.GiveUp;
import com.github.fastqueue.internal.ErrorAccess.ErrorKind;
import com.github.fastqueue.internal.http.OutgoingMessage;
import com.github.fastqueue.internal.run.Cancellation;
import com.github.fastqueue.internal.run.Ending;
import com.github.fastqueue.internal.run.Flow;
import com.github.fastqueue.internal.run.FollowUps;
import com.github.fastqueue.internal.run.JobHost;
import com.github.fastqueue.internal.run.JobRun;
import com.github.fastqueue.internal.run.RollbackOptions;
import com.github.fastqueue.internal.util.Clock;
import com.github.fastqueue.internal.util.Errors;
import com.github.fastqueue.internal.util.Log;
import com.github.fastqueue.internal.util.Text;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;

/**
 * The {@link JobHost} of a real worker, for one queue. It saves steps over the stream, and calls
 * the hooks of the queue's options.
 */
final class WorkerHost implements JobHost {
  /** Seconds between the saves of a step while the disks are full. */
  private static final double DISK_PAUSE = 1;

  /** As in the latest delivery. */
  volatile int maxAttempts;

  private final WorkerRun workerRun;
  private final LeaseOperations receipts;
  private final WorkSettings options;
  private final QueueSlots slots;

  WorkerHost(
      WorkerRun workerRun, LeaseOperations receipts, WorkSettings options, QueueSlots slots) {
    this.workerRun = workerRun;
    this.receipts = receipts;
    this.options = options;
    this.slots = slots;
  }

  @Override
  public int maxAttempts() {
    return maxAttempts;
  }

  @Override
  public boolean isStopping(JobRun job) {
    return workerRun.isStopped();
  }

  @Override
  public void pauseFor(Map<JobRun, Throwable> errors) {
    slots.pauseRequests.send(errors).forEach(workerRun::await);
  }

  @Override
  public void beforeStep() {
    options.beforeStep.run();
  }

  @Override
  public void afterFollowUp(Runnable drop) {
    options.afterFollowUp.accept(drop);
  }

  @Override
  public Object callStep(JobRun job, Callable<Object> function) throws Exception {
    return options.aroundStep.around(job.view, function);
  }

  @Override
  public Flow.End save(
      JobRun job, Map<String, Object> step, List<OutgoingMessage> sends, boolean isUnexpected) {
    if (sends.isEmpty()) {
      return write(job, "Step", step, isUnexpected);
    }
    return saveWithJobs(job, step, Map.of("Step", step, "Send", FollowUps.entries(sends)), sends);
  }

  @Override
  public Flow.End saveOptions(JobRun job, Map<String, Object> counter, RollbackOptions options) {
    var fields = new LinkedHashMap<>(counter);
    options.addTo(fields);
    return options.compensation == null
        ? write(job, "Try", fields, false)
        : saveWithJobs(job, fields, Map.of("Try", fields), List.of(options.compensation));
  }

  @Override
  public Flow.End saveTry(JobRun job, Map<String, Object> counter, boolean isUnexpected) {
    return write(job, "Try", counter, isUnexpected);
  }

  @Override
  public void wrote(JobRun job, String text) {
    job.openOutput().add(text);
  }

  @Override
  public void separateGroups() {
    options.byGroup = true;
  }

  @Override
  public Object callHandler(List<JobRun> jobs, Callable<Object> handler) throws Exception {
    return options.framework == null
        ? handler.call()
        : options.framework.aroundJobs(JobRun.views(jobs), handler);
  }

  /** A worker that ends when no job is ready would leave a postponed job behind. */
  @Override
  public boolean canPostpone() {
    return !workerRun.endsWhenEmpty();
  }

  private Flow.End write(JobRun job, String field, Map<String, Object> step, boolean isUnexpected) {
    if (isUnexpected) { // a signal for all processes can end a child before this one notices it
      double failed = Clock.now();
      Clock.pause(StopSignals.ONE_STOP);
      if (StopSignals.isNear(failed)) {
        return Flow.End.STOPPED;
      }
    }
    FastQueueException error;
    for (boolean isRepeat = false; ; isRepeat = true) {
      error = request(job, Map.of(field, step));
      if (error == null || !error.code().equals("disk_low") || job.cancellation.cause() != null) {
        break;
      }
      if (!isRepeat) {
        Log.warn(job + " waits for room for its step: " + error.getMessage());
      }
      Clock.pause(DISK_PAUSE); // the job still runs, so its lease is renewed
    }
    return outcome(job, step, error);
  }

  /** Saves a step with its sends, or a try with its compensation. */
  private Flow.End saveWithJobs(
      JobRun job,
      Map<String, Object> step,
      Map<String, Object> fields,
      List<OutgoingMessage> sends) {
    boolean isTry = fields.containsKey("Try");
    var save = new Ending("RenewLease", fields, FollowUps.queues(sends), false, null);
    String what = "step \"" + step.get("Name") + "\"";
    FastQueueException error = request(job, fields);
    if (error != null && new SendRejection(save, error).canPass()) {
      job.pauses.begin();
      slots.lendSharedSlot(job);
      try {
        String reached = (isTry ? "reached " : "finished ") + what;
        error = repeat(job, save, new SendRetries(job, save, reached), error);
      } finally {
        slots.reclaimSharedSlot(job, () -> Clock.pause(WorkerRun.TICK));
        job.pauses.end();
      }
    }
    if (error == null
        || Errors.isInDoubt(error)
        || error.code().equals("job_stopped")
        || error.code().equals("invalid_step")
        || LeaseOperations.isJobGone(error)) {
      return outcome(job, step, error);
    }
    var rejection = new SendRejection(save, error);
    if (rejection.canPass() && job.cancellation.cause() != null) {
      return Flow.End.of(JOBS.newJobCancelled(job.cancellation.cause()));
    }
    String rejected = isTry ? "onRollback of " + what : "a job that " + what + " sends";
    String reason = error.code() + ": " + rejected + " was rejected by ";
    if (error.code().equals("queue_not_found") && !rejection.isFinal()) {
      return Flow.End.of(
          ERRORS.create(ErrorKind.OTHER, error.code(), reason + rejection.obstacle()));
    }
    return rejection.isFinal()
        ? Flow.End.of(JOBS.fromLibrary(new GiveUp(reason + rejection.obstacle())))
        : outcome(job, step, error);
  }

  /** Repeats a rejected save until the job must end. Returns the last error, or null. */
  private FastQueueException repeat(
      JobRun job, Ending save, SendRetries retries, FastQueueException first) {
    FastQueueException error = first;
    double triedAt = Clock.now();
    while (error != null && retries.plan(error, triedAt)) {
      request(job, Map.of("Progress", retries.progress)); // the next save shows if the job is gone
      while (Clock.now() < retries.repeatAt) {
        if (job.cancellation.cause() != null) {
          return error;
        }
        Clock.pause(WorkerRun.TICK);
      }
      triedAt = Clock.now();
      error = request(job, save.with(Map.of("Progress", job.progress)).fields());
    }
    return error;
  }

  /** Renews the lease with more fields, and returns the error or null. */
  private FastQueueException request(JobRun job, Map<String, Object> fields) {
    var saved = new CompletableFuture<FastQueueException>();
    // The other renewals keep their times, which are then earlier than necessary.
    receipts.renew(job, fields, Clock.now() + LeaseOperations.SETTLE_TIME, saved::complete);
    return workerRun.await(saved)
        ? saved.join()
        : Errors.of(409, "message_not_leased", "The worker has ended.");
  }

  private Flow.End outcome(JobRun job, Map<String, Object> step, FastQueueException error) {
    if (job.mustRollBack) {
      job.flow().end(Flow.End.ROLLBACK);
    }
    if (error == null) {
      return null;
    }
    if (error.code().equals("job_stopped")) {
      return Flow.End.ROLLBACK;
    }
    boolean hasOptions = step.containsKey("OnRollback") || step.containsKey("Commit");
    String problem = hasOptions ? "cannot begin: " : "was not saved: ";
    String reason =
        "step \"" + step.get("Name") + "\" " + problem + Text.cut(error.getMessage(), 300);
    if (LeaseOperations.isGone(error)) {
      slots.loseJob(job, reason);
      return Flow.End.of(JOBS.newJobCancelled(Cancellation.LEASE_LOST));
    }
    return error.code().equals("invalid") || error.code().equals("invalid_step")
        ? Flow.End.invalid(reason)
        : Flow.End.of(ERRORS.create(ErrorKind.OTHER, error.code(), reason));
  }
}
