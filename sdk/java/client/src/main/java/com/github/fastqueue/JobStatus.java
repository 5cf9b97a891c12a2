package com.github.fastqueue;

import com.github.fastqueue.internal.util.Fields;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Optional;

/**
 * What the cluster knows about a job.
 *
 * @param id the ID of the job
 * @param state where it is in its life
 * @param attempts the attempts that it has used
 * @param progress the latest text of {@link Job#progress}
 * @param errors the reasons of the latest failed attempts, with the newest one last
 * @param sent when it was sent
 * @param finished when it was done, cancelled or expired
 * @param waitsFor the ID of the running job that this one has replaced, and now waits for
 * @param replacedBy the ID of the newer job that has replaced this one
 * @param steps its steps, finished waits, signals, calls and children, oldest first. Only {@link
 *     JobHandle#status} has them all
 * @param waiting the time, signal or children that it waits for. It is then delayed
 * @param parent the job that has sent this one with {@link Job#call}
 * @param topic the topic from which it is a copy
 */
public record JobStatus(
    String id,
    State state,
    int attempts,
    Optional<String> progress,
    List<String> errors,
    Optional<Instant> sent,
    Optional<Instant> finished,
    Optional<String> waitsFor,
    Optional<String> replacedBy,
    List<StepEntry> steps,
    Optional<Waiting> waiting,
    Optional<Parent> parent,
    Optional<String> topic) {

  /** The states of a job. */
  public enum State {
    READY,
    DELAYED,
    LEASED,
    DEAD,
    DONE,
    CANCELLED,
    EXPIRED
  }

  /**
   * What a delayed job waits for.
   *
   * @param kind "sleep", "signal" or "call"
   * @param name the name of the wait or call
   * @param until its deadline
   * @param children how many children a call has
   * @param open how many of those have not ended
   */
  public record Waiting(
      String kind, String name, Optional<Instant> until, int children, int open) {}

  /**
   * The job that has called a child.
   *
   * @param queue its queue
   * @param id its ID
   * @param index the position of the child among the items of the call
   */
  public record Parent(String queue, String id, int index) {}

  /** Returns the error of the last failed attempt. */
  public Optional<String> reason() {
    return errors.isEmpty() ? Optional.empty() : Optional.of(errors.get(errors.size() - 1));
  }

  /** Reports whether the job is dead, done, cancelled or expired. */
  public boolean hasEnded() {
    return state == State.DEAD || finished.isPresent();
  }

  /** Reports whether a rollback has cancelled the job, and sent its compensations. */
  public boolean rolledBack() {
    return steps.stream().anyMatch(StepEntry::isRollback);
  }

  /** Returns the reason of the stop, or the failure, that has rolled the job back. */
  public Optional<String> rollbackReason() {
    return steps.stream().filter(StepEntry::isRollback).findFirst().flatMap(StepEntry::error);
  }

  static State state(String name) {
    return State.valueOf(name.toUpperCase(Locale.ROOT));
  }

  static JobStatus of(Fields job) {
    var steps = new ArrayList<>(job.list("Steps").stream().map(StepEntry::of).toList());
    if (job.part("Rollback").filter(r -> r.text("State").equals("rolled_back")).isPresent()) {
      String reason = job.part("Stop").map(stop -> stop.text("Reason")).orElse("");
      steps.add(StepEntry.rollback(reason, job.text("Finished")));
    }
    return new JobStatus(
        job.text("MessageId"),
        state(job.text("State")),
        job.count("Attempts"),
        job.optional("Progress"),
        job.list("Failures").stream().map(failure -> failure.text("Error")).toList(),
        job.time("Sent"),
        job.time("Finished"),
        job.optional("WaitsFor"),
        job.optional("ReplacedBy"),
        List.copyOf(steps),
        job.part("Waiting")
            .map(w ->
                new Waiting(
                    w.text("Kind"),
                    w.text("Name"),
                    job.time("Until"),
                    w.count("Children"),
                    w.count("Open"))),
        job.part("Parent")
            .map(p -> new Parent(p.text("Queue"), p.text("MessageId"), p.count("Index"))),
        job.optional("Topic"));
  }
}
