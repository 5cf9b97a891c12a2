package com.github.fastqueue;

import com.github.fastqueue.internal.util.Checks;
import com.github.fastqueue.internal.util.Errors;
import java.time.Duration;
import java.time.Instant;
import java.util.Locale;
import java.util.Map;

/** The options of a job. Null means the default. Times are rounded up to whole seconds. */
public final class SendOptions {
  /** What happens if a job with the same key has not ended. */
  public enum IfExists {
    /** Stores nothing. */
    IGNORE,
    /** Cancels the older job, and the delay begins again (debounce). */
    REPLACE,
    /** Cancels the older job, but keeps its time (throttle). */
    UPDATE,
    /**
     * Stores nothing, also if the older job is dead, done and kept, or within the deduplication
     * window. A cancelled or expired job does not count.
     */
    ONCE,
    /** Gives the payload to the older job as the signal "message", also if that job is dead. */
    SIGNAL
  }

  private final Map<String, Object> fields;
  private final Map<String, String> attributes;

  /** The methods write into the given maps, with the names of the API. */
  SendOptions(Map<String, Object> fields, Map<String, String> attributes) {
    this.fields = fields;
    this.attributes = attributes;
  }

  /**
   * The time until the job is ready, up to ten years. It must be shorter than the retention of the
   * queue. FIFO queues reject it. Default: the delay of the queue.
   */
  public SendOptions delay(Duration delay) {
    return put("DelaySeconds", delay == null ? null : Checks.wholeSeconds("delay", delay));
  }

  /**
   * The time at which the job is ready, instead of a delay. One in the past means now. FIFO queues,
   * schedules and the job of a set reject it. Default: none.
   */
  public SendOptions at(Instant at) {
    return put("ReadyAt", at == null ? null : at.toString());
  }

  /**
   * From -9 to 9. Higher ones run first, and the others wait as long as there are any. FIFO queues
   * take only 0. Default: 0.
   */
  public SendOptions priority(int priority) {
    return put("Priority", priority);
  }

  /**
   * The customer or order of the job, in up to 128 bytes. Groups share the workers fairly. A FIFO
   * queue needs a group, and runs each one in order. Default: none.
   */
  public SendOptions group(String group) {
    return put("MessageGroupId", group == null ? null : Checks.shortText("group", group));
  }

  /**
   * The deduplication key, in up to 128 bytes. While it is taken, a send stores nothing and returns
   * the first job. Most queues free it 5 minutes after the send, whether or not the job has ended
   * ({@link QueueSettings#deduplicationWindow}). Default: none.
   */
  public SendOptions key(String key) {
    return put("MessageDeduplicationId", key == null ? null : Checks.shortText("key", key));
  }

  /**
   * What happens if a job with this {@link #key} has not ended. The deduplication window then plays
   * no part, except with ONCE. With REPLACE and UPDATE, a running job goes on, and the new one
   * waits for it. FIFO queues reject both. Default: none, so the window decides.
   */
  public SendOptions ifExists(IfExists ifExists) {
    return put("IfExists", ifExists == null ? null : ifExists.name().toLowerCase(Locale.ROOT));
  }

  /** Adds one of up to 10 attributes, which count towards the 1 MiB of the payload. */
  public SendOptions attribute(String name, String value) {
    if (name == null || value == null) {
      throw Errors.invalid("The name and the value of an attribute must not be null.");
    }
    attributes.put(name, value);
    return this;
  }

  /**
   * The time for which the job stays after its end, up to 30 days. {@link JobHandle#result} works
   * only for a kept job. Default: {@link QueueSettings#keepFinished}, which is 0 unless you set it.
   */
  public SendOptions keep(Duration keep) {
    return put("KeepSeconds", keep == null ? null : Checks.wholeSeconds("keep", keep));
  }

  /**
   * The name of the set that counts the job. After its seal, only follow-up jobs and children of
   * its members can join. Default: none, also for a follow-up job of a member.
   */
  public SendOptions set(String set) {
    return put("Set", set == null ? null : Checks.name("set", set));
  }

  private SendOptions put(String name, Object value) {
    fields.compute(name, (key, old) -> value);
    return this;
  }
}
