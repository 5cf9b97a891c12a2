package com.github.fastqueue;

import com.github.fastqueue.internal.codec.UnsavedValue;
import com.github.fastqueue.internal.codec.ValueFormat;
import com.github.fastqueue.internal.http.ApiClient;
import com.github.fastqueue.internal.http.NodeWarnings;
import com.github.fastqueue.internal.http.Request;
import com.github.fastqueue.internal.util.Checks;
import com.github.fastqueue.internal.util.Clock;
import com.github.fastqueue.internal.util.Errors;
import com.github.fastqueue.internal.util.Fields;
import com.github.fastqueue.internal.util.Text;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
import java.util.stream.Stream;

/**
 * A job, as its producer sees it.
 *
 * @param <O> the type of its result
 */
public final class JobHandle<O> {
  /** The chunks of one response, and the position after them. */
  private record Page(List<OutputChunk> chunks, long end, boolean hasJobEnded, boolean isLast) {}

  private final JobQueue<?, O> queue;
  private final ApiClient api;
  private final boolean duplicate;
  private final String key;
  private final String group;
  private final boolean ended;
  private volatile String id;

  JobHandle(
      JobQueue<?, O> queue, String id, boolean duplicate, String key, String group, boolean ended) {
    this.queue = queue;
    this.api = queue.client.api;
    this.id = id == null ? "" : id;
    this.duplicate = duplicate;
    this.key = key;
    this.group = group;
    this.ended = ended;
  }

  /** Returns the ID of the job. For a key, it is empty until the first status or result. */
  public String id() {
    return id;
  }

  /**
   * Reports whether the send has stored nothing, because this job had its key. It is also true,
   * without an ID, for a member of a set that {@link JobQueue#ensureSet} has found sealed.
   */
  public boolean duplicate() {
    return duplicate;
  }

  /**
   * Returns the state, the progress, the errors and the steps of the job.
   *
   * @throws FastQueueException.NotFound if it has ended and is not kept
   */
  public JobStatus status() {
    return JobStatus.of(peek(Map.of(), 0, Clock.NEVER));
  }

  /** Asks the cluster for what {@link Job#compensates} returns in the job. */
  public Optional<Compensates> compensates() {
    return Compensates.of(peek(Map.of(), 0, Clock.NEVER), api.settings.codec);
  }

  /** Like {@link #result(Duration)}, but it waits forever. */
  public O result() {
    return result(null);
  }

  /**
   * Waits for the end of a {@linkplain SendOptions#keep kept} job, and returns its result.
   *
   * @throws FastQueueException.JobFailed if it is dead, cancelled or expired
   * @throws FastQueueException.Invalid if it is done, but its result could not be stored
   * @throws FastQueueException.WaitTimeout after the timeout; the job goes on
   */
  public O result(Duration timeout) {
    var isKept = new AtomicBoolean(true);
    ApiClient.Look look =
        (wait, deadline) -> {
          Fields job = peek(Map.of(), wait, deadline);
          isKept.set(job.number("KeepSeconds") > 0);
          return JobStatus.of(job).hasEnded() ? job : null;
        };
    Fields peeked;
    try {
      peeked = api.await(subject(), timeout, look);
    } catch (FastQueueException.WaitTimeout e) {
      // A node rejects the wait for such a job only if it is for a second or more.
      throw isKept.get()
          ? e
          : e.advise("The job is not kept, so it will have no result. Send it with keep.");
    }
    JobStatus status = JobStatus.of(peeked);
    if (status.state() != JobStatus.State.DONE) {
      throw new FastQueueException.JobFailed(status);
    }
    return UnsavedValue.decodeNow(
        "The result of " + this, peeked.text("Result"), queue.ref.results);
  }

  /** Like {@link #output(long, Duration)}, from the start and without a timeout. */
  public Iterable<OutputChunk> output() {
    return output(0, null);
  }

  /**
   * Follows what a {@linkplain SendOptions#keep kept} job writes with {@link Job#output}, until it
   * has ended in any way. It does not follow a replacement. Only the loop makes requests, so you
   * can leave that at any time. It needs the same permissions as {@link #result}.
   *
   * @param after 0, or the {@link OutputChunk#end} of the last chunk that you have
   * @param timeout for the whole loop, which throws {@link FastQueueException.WaitTimeout} if the
   *     job has not ended by then. Null means forever
   */
  public Iterable<OutputChunk> output(long after, Duration timeout) {
    return () -> {
      double deadline = ApiClient.deadline(timeout);
      var start = new Page(List.of(), after, false, false);
      return Stream.iterate(
              start, Objects::nonNull, page -> page.isLast ? null : nextPage(page, deadline))
          .flatMap(page -> page.chunks.stream())
          .iterator();
    };
  }

  /**
   * Stores a signal in the job, for its {@link Job#waitFor}. An early signal stays until a wait
   * takes it. A retry at another node never stores it twice.
   *
   * @param value becomes JSON of up to 256 KiB, and can be null
   * @throws FastQueueException.NotFound if the job has finished, or was not sent yet
   */
  public void signal(String name, Object value) {
    signal(name, value, null);
  }

  /**
   * Stores a signal once, even if you repeat the call, as a retried step does.
   *
   * @param idempotencyKey has 1 to 128 characters of printable ASCII, and null means a random one.
   *     The cluster remembers it for 2 to 10 minutes, for this caller and queue
   * @throws FastQueueException.Conflict if another request has used the key
   */
  public void signal(String name, Object value, String idempotencyKey) {
    if (idempotencyKey != null && !idempotencyKey.matches("(?! )[ -~]{1,128}(?<! )")) {
      throw Errors.invalid( // Java's HTTP client would change other keys
          "An idempotency key has 1 to 128 characters of printable ASCII and no space at its ends, but is \""
              + idempotencyKey
              + "\".");
    }
    queue.client.checkNoTransaction();
    var format = new ValueFormat<Object>("value", Object.class, queue.client.settings.codec);
    var fields =
        Map.<String, Object>of(
            "Action",
            "SignalMessage",
            "Name",
            Checks.shortText("name of a signal", name),
            "Value",
            value == null ? "" : format.encode(value));
    try {
      try {
        sendSignal(fields, false, idempotencyKey);
      } catch (FastQueueException.Auth e) {
        // A duplicate can be the job of another caller, for which the right send needs the key.
        if (!e.code().equals("forbidden") || !duplicate || key == null) {
          throw e;
        }
        sendSignal(fields, true, idempotencyKey);
      }
    } catch (FastQueueException e) {
      throw e.code().equals("message_not_found")
          ? e.advise("A signal needs a job that was sent, and has not finished.")
          : e;
    }
  }

  /**
   * Cancels the job, also if it is running. Returns false if it has already finished.
   *
   * @throws FastQueueException.Conflict if the job holds compensations. Use {@link #stop}
   */
  public boolean cancel() {
    return cancelWith(o -> {});
  }

  /** Like {@link #cancel}, with options. */
  public boolean cancelWith(Consumer<CancelOptions> given) {
    queue.client.checkNoTransaction();
    var options = new CancelOptions();
    given.accept(options);
    return ApiClient.deleted(() -> sendCancel(options), "message_not_found");
  }

  /**
   * Asks the job to stop, so that it can undo its steps. A job that holds compensations rolls back.
   * Otherwise, its current or next wait or call throws {@link Stopped}, and a job that has never
   * run is cancelled. It needs the same permissions as {@link #cancel}.
   *
   * @param reason has up to 256 bytes, and can be null
   * @return false if the job has already finished
   */
  public boolean stop(String reason) {
    queue.client.checkNoTransaction();
    return ApiClient.deleted(
        () -> byIdOrKey("stop", byKey -> sendStop(reason, byKey, Map.of())), "message_not_found");
  }

  /**
   * Like {@link #stop}, but it changes nothing if the job's commit has begun or succeeded.
   *
   * @throws FastQueueException.Conflict with the code "stop_too_late" in that case
   */
  public boolean stopBeforeCommit(String reason) {
    queue.client.checkNoTransaction();
    Map<String, Object> options = Map.of("BeforeCommit", true);
    return ApiClient.deleted(
        () -> byIdOrKey("stop", byKey -> sendStop(reason, byKey, options)), "message_not_found");
  }

  /**
   * Like {@link #stop}, but it also rolls back a job that is dead with "commit_unknown". <b>First
   * make sure that the commit has had no effect.</b> It needs the manage permission.
   *
   * @throws FastQueueException.Conflict if the job is still trying to commit
   */
  public boolean forceStop(String reason) {
    queue.client.checkNoTransaction();
    return ApiClient.deleted(
        () -> sendStop(reason, false, Map.of("Force", true)), "message_not_found");
  }

  /**
   * Makes a job ready that is dead or in its retry delay, with all its attempts and its saved
   * steps. It needs the right manage. A key names a dead job only with {@code ended} of {@link
   * JobQueue#jobByKey(String, String, boolean)}.
   *
   * @param redo up to 100 steps that run again, or calls whose failed children run again, whatever
   *     has followed them
   * @throws FastQueueException.Conflict for any other job, and with {@code redo} unless the job is
   *     dead or an idle dead letter
   */
  public void retry(String... redo) {
    retryWith(o -> o.redo(redo));
  }

  /** Like {@link #retry}, with options. */
  public void retryWith(Consumer<RetryOptions> given) {
    var options = new RetryOptions();
    given.accept(options);
    Map<String, Object> fields = naming(false);
    fields.put("Action", "ReturnMessage");
    fields.put("OnlyFailed", true);
    fields.putAll(options.fields);
    logWarnings(
        api.call(new Request("POST", queue.ref.path(), fields, Request.Effect.ONCE, "State")));
  }

  @Override
  public String toString() {
    return "job " + (id.isEmpty() ? key : id) + " in " + queue.name();
  }

  private String subject() {
    return "Job " + (id.isEmpty() ? key : id);
  }

  private Page nextPage(Page page, double deadline) {
    boolean isFirst = page.chunks.isEmpty();
    if (!isFirst && !page.hasJobEnded && Clock.now() >= deadline) {
      throw new FastQueueException.WaitTimeout(subject()); // the job may never pause its output
    }
    ApiClient.Look look =
        (wait, until) -> {
          Fields job = peek(Map.of("OutputAfter", page.end), wait, until);
          return job.flag("OutputEnded") || !job.list("Output").isEmpty() ? job : null;
        };
    Fields job = api.await(subject(), deadline, isFirst ? Clock.LONG_AGO : Clock.now(), look);
    List<OutputChunk> chunks = job.list("Output").stream().map(OutputChunk::of).toList();
    long end = chunks.isEmpty() ? page.end : chunks.get(chunks.size() - 1).end();
    boolean hasEnded = !List.of("delayed", "ready", "leased").contains(job.text("State"));
    return new Page(chunks, end, hasEnded, job.flag("OutputEnded"));
  }

  private void sendSignal(Map<String, Object> signal, boolean byKey, String idempotencyKey) {
    Map<String, Object> fields = naming(byKey);
    fields.remove("Ended");
    fields.putAll(signal);
    var request = new Request("POST", queue.ref.path(), fields, Request.Effect.KEYED, "MessageId");
    logWarnings(api.call(request.withKey(idempotencyKey)));
  }

  private void sendStop(String reason, boolean byKey, Map<String, Object> options) {
    Map<String, Object> fields = naming(byKey);
    fields.remove("Ended");
    fields.put("Action", "StopMessage");
    fields.putAll(options);
    if (reason != null && Text.checkedSize("reason", reason) > 0) {
      fields.put("Reason", reason);
    }
    logWarnings(
        api.call(new Request("POST", queue.ref.path(), fields, Request.Effect.KEYED, "MessageId")));
  }

  private void sendCancel(CancelOptions options) {
    if (ended) {
      sendDelete(Request.Effect.ONCE, id.isEmpty() || id.equals(namedByKey()), options);
      return;
    }
    byIdOrKey(
        "cancel",
        byKey ->
            sendDelete(byKey ? Request.Effect.ONCE : Request.Effect.REPEATABLE, byKey, options));
  }

  /** The right send is enough only for a key. That can name a newer job, so it is checked first. */
  private void byIdOrKey(String verb, Consumer<Boolean> sendByKey) {
    if (!id.isEmpty()) {
      try {
        sendByKey.accept(false);
        return;
      } catch (FastQueueException.Auth e) {
        if (!e.code().equals("forbidden")) {
          throw e;
        }
        if (key == null) {
          throw e.advise("With the right send, you can " + verb + " only jobs that have a key.");
        }
      }
      if (!namedByKey().equals(id)) {
        throw Errors.of(404, "message_not_found", "The key names a newer job.");
      }
    }
    sendByKey.accept(true);
  }

  private void sendDelete(Request.Effect effect, boolean byKey, CancelOptions options) {
    Map<String, Object> fields = naming(byKey);
    fields.put("Action", "DeleteMessage");
    fields.putAll(options.fields);
    logWarnings(api.call(new Request("POST", queue.ref.path(), fields, effect, null)));
  }

  private void logWarnings(Fields response) {
    NodeWarnings.log(api.settings, queue.name(), id.isEmpty() ? key : id, response);
  }

  private String namedByKey() {
    return sendPeek(true, Map.of(), 0, Clock.NEVER).text("MessageId");
  }

  private Fields peek(Map<String, Object> more, int wait, double deadline) {
    try {
      Fields peeked = sendPeek(false, more, wait, deadline);
      id = peeked.text("MessageId"); // the key can be free when the job has ended
      return peeked;
    } catch (FastQueueException e) {
      if (e.code().equals("message_not_found") && duplicate) {
        throw e.advise(
            "The send was a duplicate of a job that is gone. Its key is taken for the deduplicationWindow.");
      }
      boolean isGone =
          e.code().equals("message_not_found")
              || (e.code().equals("invalid") && e.detail.contains("kept"));
      throw isGone ? e.advise("A job stays after its end only if it is sent with keep.") : e;
    }
  }

  private Fields sendPeek(boolean byKey, Map<String, Object> more, int wait, double deadline) {
    Map<String, Object> fields = naming(byKey);
    fields.putAll(more);
    fields.put("Action", "PeekMessage");
    if (wait > 0) {
      fields.put("WaitTimeSeconds", wait);
    }
    var request = new Request("POST", queue.ref.path(), fields, Request.Effect.NONE, "Messages");
    return api.call(request.waiting(wait, deadline)).list("Messages").get(0);
  }

  private Map<String, Object> naming(boolean byKey) {
    var fields = new LinkedHashMap<String, Object>();
    if (!byKey && !id.isEmpty()) {
      fields.put("MessageId", id);
      return fields;
    }
    if (key == null) {
      throw Errors.invalid(
          "This send has stored nothing, because its set was sealed. set.jobs() has the members.");
    }
    fields.put("MessageDeduplicationId", key);
    if (group != null) {
      fields.put("MessageGroupId", group);
    }
    if (ended) {
      fields.put("Ended", true);
    }
    return fields;
  }
}
