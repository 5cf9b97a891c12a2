package com.github.fastqueue;

import com.github.fastqueue.internal.codec.ValueFormat;
import com.github.fastqueue.internal.http.OutgoingMessage;
import com.github.fastqueue.internal.run.Cancellation;
import com.github.fastqueue.internal.run.DeliveryInfo;
import com.github.fastqueue.internal.run.Ending;
import com.github.fastqueue.internal.run.FailureReason;
import com.github.fastqueue.internal.run.Flow;
import com.github.fastqueue.internal.run.JobHost;
import com.github.fastqueue.internal.run.JobRun;
import com.github.fastqueue.internal.run.ReplayGuard;
import com.github.fastqueue.internal.run.RollbackOptions;
import com.github.fastqueue.internal.run.WaitRecords;
import com.github.fastqueue.internal.util.Errors;
import com.github.fastqueue.internal.util.Fields;
import com.github.fastqueue.internal.util.Json;
import com.github.fastqueue.internal.util.Threads;
import com.github.fastqueue.internal.worker.WorkerRun;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.stream.Collectors;

/** Runs a handler over the records of an open job, and lets no step begin. */
final class Replay implements JobHost {
  private static final int MAX_SECONDS = 60;
  private static final String KEEP_OLD_CODE =
      "Keep the old path for such jobs with job.has, or give the new code another queue.";

  private final WorkerRun.Assignment assignment;
  private final Fields queue;
  private final Fields peeked;
  private final Fields present; // the wait in which the job is, or null
  private volatile String newStep;

  private Replay(WorkerRun.Assignment assignment, Fields queue, Fields peeked) {
    this.assignment = assignment;
    this.queue = queue;
    this.peeked = peeked;
    this.present = peeked.part("Waiting").orElse(null);
  }

  /**
   * Returns why the handler would break a job, as the rest of a sentence about that job.
   *
   * <p>job.has sees the present wait only in the job's next run. Code that skips the wait then is
   * as correct as code that skips a new step, so the job passes with either answer.
   */
  static Optional<String> problem(WorkerRun.Assignment assignment, Fields queue, Fields peeked)
      throws TimeoutException {
    if (assignment.handling() == null) {
      return Optional.of("has begun a workflow, which a batch cannot continue. " + KEEP_OLD_CODE);
    }
    Optional<String> problem = new Replay(assignment, queue, peeked).runInTime(false);
    boolean passesNextRun =
        problem.isPresent()
            && peeked.has("Waiting")
            && new Replay(assignment, queue, peeked).runInTime(true).isEmpty();
    return passesNextRun ? Optional.empty() : problem;
  }

  static String describe(Fields wait) {
    return WaitRecords.names(wait).stream()
        .sorted()
        .collect(Collectors.joining("\" or \"", "the " + wait.text("Kind") + " \"", "\""));
  }

  @Override
  public int maxAttempts() {
    return queue.count("max_attempts");
  }

  @Override
  public void beforeStep() {
    assignment.options().beforeStep.run();
  }

  /** The code after the newest record may have effects, unless it leads to the present wait. */
  @Override
  public void reachedNewest(JobRun job) {
    if (present == null) {
      throw job.flow().leave(Flow.End.STOPPED);
    }
  }

  @Override
  public void reached(JobRun job, String step) {
    newStep = step;
  }

  @Override
  public boolean isStopping(JobRun job) {
    return true;
  }

  @Override
  public Flow.End save(
      JobRun job, Map<String, Object> step, List<OutgoingMessage> sends, boolean isUnexpected) {
    return Flow.End.STOPPED;
  }

  @Override
  public Flow.End saveTry(JobRun job, Map<String, Object> counter, boolean isUnexpected) {
    return Flow.End.STOPPED;
  }

  @Override
  public Flow.End saveOptions(JobRun job, Map<String, Object> counter, RollbackOptions options) {
    return Flow.End.STOPPED;
  }

  private Optional<String> runInTime(boolean hasPresentWait) throws TimeoutException {
    JobRun job = job(hasPresentWait);
    var task = new FutureTask<>(() -> Optional.ofNullable(run(job)));
    Threads.start("job-check", task);
    try {
      return task.get(MAX_SECONDS, TimeUnit.SECONDS);
    } catch (ExecutionException e) {
      throw Errors.unchecked(e.getCause());
    } catch (InterruptedException e) {
      throw Errors.interrupted(e);
    } catch (TimeoutException e) {
      String advice =
          job.flow()
              .guard
              .problem()
              .map(Throwable::getMessage)
              .orElse("Move slow work into steps.");
      job.cancellation.tell(Cancellation.TIME_LIMIT); // ends the holds of other threads
      throw new TimeoutException(
          "has not ended its replay within " + MAX_SECONDS + " s. " + advice);
    } finally {
      task.cancel(true);
    }
  }

  /** Returns null if the job can go on. */
  private String run(JobRun job) {
    if (present == null && !job.flow().guard.hasNewest()) {
      return null;
    }
    String start = present == null ? "has steps" : "waits for " + describe(present);
    Ending ending;
    try {
      ending = assignment.handling().attempt(job);
    } catch (Throwable error) {
      String reason = FailureReason.describe(error).lines().findFirst().orElse("");
      return start + ", but the replay fails with " + reason;
    }
    if (present == null) {
      return null;
    }
    Optional<String> reached = Fields.of(ending.fields()).part("Wait").map(Replay::describe);
    if (reached.equals(Optional.of(describe(present)))) {
      return changedRollback(job.flow());
    }
    String instead =
        newStep != null
            ? "runs the unsaved step \"" + newStep + "\""
            : reached.map(wait -> "reaches " + wait).orElse("ends without that wait");
    return start + ", but the replay " + instead + ". " + KEEP_OLD_CODE;
  }

  /** The cluster keeps the compensations and the commit as the old code has saved them. */
  private String changedRollback(Flow flow) {
    Map<String, Fields> compensations = new HashMap<>();
    for (Fields record : peeked.list("Steps")) {
      if (record.text("Kind").equals("compensation")) {
        compensations.put(record.text("Name"), record);
      }
    }
    for (Fields record : peeked.list("Steps")) {
      String name = record.text("Name");
      boolean isOwn = record.optional("SavedIn").orElse(flow.job.queue()).equals(flow.job.queue());
      if (!isOwn || record.has("Voided") || !ReplayGuard.WORK.contains(record.text("Kind"))) {
        continue;
      }
      RollbackOptions given = flow.rollback.declared(name);
      boolean isCommit = hasRecord("commit", name);
      Fields saved = compensations.get(name);
      boolean fits =
          given == null
              ? saved == null && !isCommit
              : given.commits == isCommit && isSameCompensation(saved, given);
      if (!fits) {
        return "has saved \"%s\" with an onRollback or commit that differs from the code. %s"
            .formatted(name, KEEP_OLD_CODE);
      }
    }
    return null;
  }

  private boolean hasRecord(String kind, String name) {
    return peeked.list("Steps").stream()
        .anyMatch(record -> record.text("Kind").equals(kind) && record.text("Name").equals(name));
  }

  /** A new optional field changes the text of a payload, but not what the compensation reads. */
  private static boolean isSameCompensation(Fields saved, RollbackOptions given) {
    if (saved == null || given.onRollback == null) {
      return saved == null && given.onRollback == null;
    }
    try {
      OutgoingMessage next = given.onRollback.get();
      ValueFormat<?> payloads = next.queue.payloads;
      String body = saved.optional("Value").orElse(next.body); // a commit drops the payload
      return next.queue.name().equals(saved.text("Queue"))
          && (Objects.equals(Json.untyped(body), Json.untyped(next.body))
              || Objects.equals(payloads.decode(body), payloads.decode(next.body)));
    } catch (FastQueueException e) {
      return false;
    }
  }

  /** Returns the job as a worker would have got it just before its present wait. */
  private JobRun job(boolean hasPresentWait) {
    List<Map<String, Object>> records = new ArrayList<>();
    for (Fields record : peeked.list("Steps")) {
      Map<String, Object> copy = record.toMap();
      boolean isCall = present != null && record.text("Kind").equals("call");
      if (isCall && describe(record).equals(describe(present))) {
        copy.put("Voided", record.text("Time")); // so the handler begins the call again
      }
      records.add(copy);
    }
    if (hasPresentWait) {
      records.add(Map.of("Kind", "present", "Name", present.text("Name"))); // only for job.has
    }
    Map<String, Object> system = new HashMap<>();
    List.of("DeadLetterQueueSource", "MessageDeduplicationId", "MessageGroupId", "Set")
        .forEach(name -> system.put(name, peeked.text(name)));
    system.put("SentTimestamp", peeked.time("Sent").orElseThrow().toEpochMilli());
    Map<String, Object> message = new HashMap<>(peeked.toMap());
    message.put("Steps", records);
    message.put("SystemAttributes", system);
    return new JobRun(assignment.queue(), Fields.of(message), this, DeliveryInfo.SIMULATED);
  }
}
