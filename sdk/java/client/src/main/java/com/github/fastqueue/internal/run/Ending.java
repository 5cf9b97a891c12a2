package com.github.fastqueue.internal.run;

import static com.github.fastqueue.internal.Access.JOBS;

import com.github.fastqueue.FastQueueException;
import com.github.fastqueue.GiveUp;
import com.github.fastqueue.RetryAfter;
import com.github.fastqueue.internal.codec.CheckedCodec;
import com.github.fastqueue.internal.codec.UnsavedValue;
import com.github.fastqueue.internal.codec.ValueFormat;
import com.github.fastqueue.internal.http.OutgoingMessage;
import com.github.fastqueue.internal.util.Causes;
import com.github.fastqueue.internal.util.Checks;
import com.github.fastqueue.internal.util.Log;
import com.github.fastqueue.internal.util.Text;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * The stream operation that reports the outcome of a run, such as a delete or a return to the
 * queue.
 *
 * @param fields those after the receipt handle
 * @param sends the queue of each follow-up job, or that of the children
 * @param isUnexpected whether a stop signal can have caused it, by ending a child process
 * @param waitName names the wait, call or restart that it begins, or is null
 */
public record Ending(
    String action,
    Map<String, Object> fields,
    List<String> sends,
    boolean isUnexpected,
    String waitName) {
  public static final int MAX_VALUE_BYTES = 256 << 10; // of a result or a step
  public static final Ending DELETE = new Ending("DeleteMessage", Map.of(), List.of(), false, null);

  /** The attempt does not count. */
  public static final Ending UNUSED = returned(Map.of());

  /** The delivery counts neither as an attempt nor for a rate. */
  public static final Ending NOT_BEGUN = returned(Map.of("NotBegun", true));

  public static final Ending STOPPED = returned(Map.of("Stopped", true));

  public static Ending returned(Map<String, Object> fields) {
    return new Ending("ReturnMessage", fields, List.of(), false, null);
  }

  public static Ending failure(String reason) {
    return returned(Map.of("Error", FailureReason.shortened(reason)));
  }

  static Ending dead(String reason) {
    return failure(reason).with(Map.of("Dead", true));
  }

  /** Makes a job dead, although neither a decision nor a deadline is the cause. */
  public static Ending technicalDeath(String reason) {
    return dead(reason).with(Map.of("Technical", true));
  }

  /** Throws GiveUp for a result that cannot be stored, because another attempt would fail, too. */
  static Ending afterReturn(JobRun job, Object value, ValueFormat<?> results) {
    if (job.message.has("Steps") && job.diedIn().isEmpty()) {
      job.flow().guard.checkReturn();
    }
    List<OutgoingMessage> followUps = job.followUps.list();
    boolean hasResult = value != null && job.system("KeepSeconds").isPresent();
    boolean reportsSignals = job.message.has("Steps");
    List<Integer> unread = reportsSignals ? job.flow().waits.unreadSignals() : List.of();
    boolean needsUnread = !unread.isEmpty() || (reportsSignals && hasSentSignals(job));
    if (followUps.isEmpty() && !hasResult && !needsUnread) {
      return DELETE;
    }
    var fields = new LinkedHashMap<String, Object>();
    if (hasResult) {
      fields.put("Result", result(value, results));
    }
    if (!followUps.isEmpty()) {
      fields.put("Send", FollowUps.entries(followUps));
    }
    if (needsUnread) {
      fields.put("UnreadSignals", unread);
    }
    return new Ending(DELETE.action, fields, FollowUps.queues(followUps), false, null);
  }

  /** Logs why a job has failed. Returns null if the worker no longer has its message. */
  static Ending afterError(JobRun job, Throwable error) {
    String cause = job.cancellation.cause();
    if (Cancellation.LEASE_LOST.equals(cause)) {
      return null;
    }
    if (isStop(job, error)) {
      return STOPPED;
    }
    if (isHandlersFailure(job, error)) {
      return afterHandlersFailure(job, error);
    }
    Flow flow = job.usedFlow();
    Throwable decision = Causes.decision(error);
    // Without a flow, only the checks of the payload give this reason. A newer worker may read it.
    boolean isMisfit = flow == null && FailureReason.describe(error).startsWith("invalid_payload:");
    if (decision instanceof GiveUp && !isMisfit) {
      Log.error(job + " is dead: " + FailureReason.describe(error));
      return technicalDeath(FailureReason.describe(error))
          .with(flow == null ? Map.of() : flow.voidedByRetry(error));
    }
    if (Cancellation.DRAINED.equals(cause)) {
      Log.warn(job + " returns to its queue, because the worker is stopping");
      return UNUSED;
    }
    if (decision instanceof RetryAfter retry) {
      var delay =
          Map.<String, Object>of("DelaySeconds", Checks.wholeSeconds("delay", retry.delay()));
      if (JOBS.isSnooze(retry)) {
        return returned(delay);
      }
      Log.warn(job + " has failed: " + FailureReason.describe(error));
      return failure(FailureReason.describe(error)).with(delay);
    }
    String why = cause == null ? "" : ": " + cause;
    Log.error(job + " has failed in attempt " + job.attempt() + why, job.logsStack ? error : null);
    if (cause != null) {
      return failure("time_limit: " + cause + ": " + FailureReason.describe(error));
    }
    return new Ending(
        UNUSED.action, failure(FailureReason.describe(error)).fields, List.of(), true, null);
  }

  /** Reports whether an error is an uncaught FlowFailure or the user's GiveUp, which roll back. */
  public static boolean isHandlersFailure(JobRun job, Throwable error) {
    Flow flow = job.usedFlow();
    if (flow == null) { // frameworks, such as the starter, check payloads inside the handler
      return JOBS.isFromUser(error)
          && !FailureReason.describe(error).startsWith("invalid_payload:");
    }
    return JOBS.isFromUser(error) || flow.uncaught(error) != null;
  }

  /** Reports whether a decision or a deadline is the cause of a {@link #isHandlersFailure}. */
  public static boolean isDecided(JobRun job, Throwable error) {
    return JOBS.isFromUser(error) || !JOBS.isTechnical(job.flow().uncaughtFailure(error));
  }

  private static Ending afterHandlersFailure(JobRun job, Throwable error) {
    boolean rollsBack = job.flow().rollback.canRollBack();
    boolean isDecided = isDecided(job, error);
    String fate = job + (rollsBack && isDecided ? " rolls back" : " is dead");
    String reason = FailureReason.describe(error);
    Ending death = isDecided ? dead(reason) : technicalDeath(reason);
    Ending ending = death.with(rollsBack ? Map.of("RollBack", true) : Map.of());
    String uncaught = job.flow().uncaught(error);
    if (uncaught == null) {
      Log.error(fate + ": " + FailureReason.describe(error));
      return ending;
    }
    Log.error(fate + ", because it has not caught the failure of " + uncaught, error);
    return ending.with(Map.of("FailedStep", uncaught));
  }

  /** Reports whether an error is the job's stop or follows its interruption, and so no failure. */
  static boolean isStop(JobRun job, Throwable error) {
    Flow flow = job.usedFlow();
    return job.isInterrupted
        || (flow != null && !flow.hasEnded() && Causes.chain(error).contains(flow.stopped));
  }

  public boolean isDone() {
    return action.equals(DELETE.action);
  }

  public boolean isSnooze() {
    return fields.keySet().equals(Set.of("DelaySeconds"));
  }

  public boolean isRestart() {
    return fields.containsKey("Restart");
  }

  public boolean hasFollowUps() {
    return !sends.isEmpty() && !fields.containsKey("Wait");
  }

  public Ending with(Map<String, Object> more) {
    var all = new LinkedHashMap<>(fields);
    all.putAll(more);
    return new Ending(action, all, sends, isUnexpected, waitName);
  }

  /** Lets a wait replace the stored progress with that of this run. Other endings stay the same. */
  public Ending withProgress(JobRun job) {
    return withWaitField("Progress", job.progress);
  }

  Ending withWaitField(String name, Object value) {
    if (!(fields.get("Wait") instanceof Map<?, ?> given)) {
      return this;
    }
    var wait = new LinkedHashMap<Object, Object>(given);
    wait.put(name, value);
    return with(Map.of("Wait", wait));
  }

  /** Tells the cluster which sends a failed job has not read, so that a delete can keep them. */
  public Ending withUnreadSignals(JobRun job) {
    boolean isNeeded = fields.containsKey("Error") && hasSentSignals(job);
    return isNeeded ? with(Map.of("UnreadSignals", job.flow().waits.unreadSignals())) : this;
  }

  private static boolean hasSentSignals(JobRun job) {
    return job.message.list("Steps").stream().anyMatch(WaitRecords::isSentSignal);
  }

  /** Nobody may be waiting for an untyped result, so the job is done even without it. */
  private static String result(Object value, ValueFormat<?> results) {
    String problem;
    boolean isOptional = results.type() == Object.class;
    try {
      String text = results.encode(value);
      if (Text.size(text) <= MAX_VALUE_BYTES) {
        return text;
      }
      problem =
          "result too large: it has %s bytes, and the limit is %s"
              .formatted(Text.size(text), MAX_VALUE_BYTES);
    } catch (FastQueueException e) {
      problem = "invalid_result: " + e.getMessage();
      isOptional |= e.getCause() instanceof CheckedCodec.Changes; // any listener has a return type
    }
    if (!isOptional) {
      throw JOBS.fromLibrary(new GiveUp(problem));
    }
    return UnsavedValue.marker(problem);
  }
}
