package com.github.fastqueue;

import java.util.Collections;
import java.util.List;
import java.util.Locale;
import java.util.Map;

/** A call has failed. The subclasses say how. */
public class FastQueueException extends RuntimeException {
  /** What has become of a call that has failed. It says nothing about earlier calls. */
  public enum Outcome {
    /** Nothing has changed, and nothing will. */
    NOT_APPLIED,
    /** It may have had its effect. Send such a job again only with a key. */
    UNKNOWN
  }

  String detail;
  String code;
  int status;
  Outcome outcome = Outcome.NOT_APPLIED;
  String requestId = "";
  double retryAfter; // seconds

  FastQueueException(String code, String detail) {
    this.code = code;
    this.detail = detail;
  }

  /** Returns the error code of the API or of this library, such as "queue_not_found". */
  public String code() {
    return code;
  }

  /** Returns the HTTP status, or 0 without a response. */
  public int status() {
    return status;
  }

  /** Returns whether the call may have had its effect. */
  public Outcome outcome() {
    return outcome;
  }

  /** Returns the ID of the request in the node's log, or the empty string. */
  public String requestId() {
    return requestId;
  }

  @Override
  public String getMessage() {
    String text = status > 0 ? status + " " + code + ": " + detail : detail;
    return outcome == Outcome.UNKNOWN ? text + " (The call may have had its effect.)" : text;
  }

  FastQueueException inDoubt(boolean isInDoubt) {
    outcome = isInDoubt ? Outcome.UNKNOWN : Outcome.NOT_APPLIED;
    return this;
  }

  FastQueueException withStatus(int status) {
    this.status = status;
    return this;
  }

  FastQueueException advise(String advice) {
    detail += " " + advice;
    return this;
  }

  /** An argument, a payload or a setting is not valid. */
  public static final class Invalid extends FastQueueException {
    Invalid(String code, String detail) {
      super(code, detail);
    }
  }

  /** The credential is rejected, or lacks a right. */
  public static final class Auth extends FastQueueException {
    Auth(String code, String detail) {
      super(code, detail);
    }
  }

  /** The queue, job, set or schedule does not exist. */
  public static final class NotFound extends FastQueueException {
    NotFound(String code, String detail) {
      super(code, detail);
    }
  }

  /** The call does not fit the state of the cluster, such as a send to a sealed set. */
  public static final class Conflict extends FastQueueException {
    Conflict(String code, String detail) {
      super(code, detail);
    }
  }

  /** The queue, or a blocking subscriber of the topic, has its maximum length. */
  public static final class QueueFull extends FastQueueException {
    QueueFull(String code, String detail) {
      super(code, detail);
    }
  }

  /** No node could do it within the retry timeout. */
  public static final class Unavailable extends FastQueueException {
    Unavailable(String code, String detail) {
      super(code, detail);
    }
  }

  /** The request needs a cluster whose upgrade is finished. */
  public static final class Upgrade extends FastQueueException {
    Upgrade(String detail) {
      super("upgrade_unfinished", detail);
    }
  }

  /** The time of a wait is over. The job goes on. */
  public static final class WaitTimeout extends FastQueueException {
    WaitTimeout(String what) {
      super("wait_timeout", what + " has not ended within the timeout. Check that a worker runs.");
    }
  }

  /**
   * Only some messages are stored. The code is that of the first error. The outcome is unknown if
   * any message is stored, so that nobody sends them all again.
   */
  public static final class Batch extends FastQueueException {
    private final transient Map<Integer, JobHandle<?>> stored;
    private final transient Map<Integer, FastQueueException> failed;

    Batch(
        FastQueueException first,
        Map<Integer, JobHandle<?>> stored,
        Map<Integer, FastQueueException> failed) {
      super(
          first.code,
          stored.size()
              + " of "
              + (stored.size() + failed.size())
              + " messages are stored. The first error: "
              + first.detail);
      this.status = first.status;
      this.outcome = stored.isEmpty() ? first.outcome : Outcome.UNKNOWN;
      this.requestId = first.requestId;
      this.stored = Collections.unmodifiableMap(stored);
      this.failed = Collections.unmodifiableMap(failed);
    }

    /** Returns the stored jobs by their positions, from 0. */
    public Map<Integer, JobHandle<?>> stored() {
      return stored;
    }

    /** Returns the errors of all other messages by their positions. Later ones have "not_sent". */
    public Map<Integer, FastQueueException> failed() {
      return failed;
    }
  }

  /** An erasure has deleted all that it could, but something of the group stays. */
  public static final class ErasureIncomplete extends FastQueueException {
    private final transient Erasure erased;
    private final transient List<Erasure.Kept> kept;

    ErasureIncomplete(Erasure erased, List<Erasure.Kept> kept) {
      super(
          "erasure_incomplete",
          "The erasure is incomplete. The first of %s entries in kept() is in the queue %s: %s"
              .formatted(kept.size(), kept.get(0).queue(), kept.get(0).reason()));
      this.erased = erased;
      this.kept = kept;
    }

    /** Returns what is deleted. */
    public Erasure erased() {
      return erased;
    }

    /** Returns what stays, with the reasons. */
    public List<Erasure.Kept> kept() {
      return kept;
    }
  }

  /** A job has ended without a result. */
  public static final class JobFailed extends FastQueueException {
    private final transient JobStatus job;

    JobFailed(JobStatus job) {
      super("job_failed", "Job " + job.id() + " " + describe(job));
      this.job = job;
    }

    /** Returns its state, its reason, and the job that has replaced it. */
    public JobStatus job() {
      return job;
    }

    private static String describe(JobStatus job) {
      if (job.rolledBack()) {
        return "was rolled back" + job.rollbackReason().map(reason -> ": " + reason).orElse(".");
      }
      if (job.replacedBy().isPresent()) {
        return "was replaced by the newer job " + job.replacedBy().get() + ". Wait for that one.";
      }
      return job.state() == JobStatus.State.DEAD
          ? "is dead: " + job.reason().orElse("")
          : "is " + job.state().name().toLowerCase(Locale.ROOT) + ".";
    }
  }
}
