package com.github.fastqueue;

import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeSet;

/**
 * The settings of a queue. Times are rounded up to whole seconds, and the node checks the ranges.
 */
public final class QueueSettings {
  final Map<String, Object> fields = new LinkedHashMap<>();

  QueueSettings() {}

  /**
   * The number of jobs that the queue holds, up to 100,000,000. Delayed and dead jobs count, too,
   * and a send to a full queue throws {@link FastQueueException.QueueFull}. Default: 10,000.
   */
  public QueueSettings maxLength(long limit) {
    return put("max_length", limit);
  }

  /**
   * The time for which a received job is leased, up to 12 hours. Workers of this library ignore it,
   * and use {@link WorkOptions#visibilityTimeout}. Default: 30 s.
   */
  public QueueSettings visibilityTimeout(Duration time) {
    return put("visibility_timeout", Checks.wholeSeconds("visibilityTimeout", time));
  }

  /**
   * A job is dead when this many attempts have failed, up to 1,000. An expired lease is a failed
   * attempt, too. Default: 0, which retries forever.
   */
  public QueueSettings maxAttempts(int limit) {
    return put("max_attempts", limit);
  }

  /**
   * The time between the first failed attempt and the next one, up to a day. It doubles with each
   * attempt. Default: 1 s.
   */
  public QueueSettings retryDelay(Duration time) {
    return put("retry_delay", Checks.wholeSeconds("retryDelay", time));
  }

  /**
   * The time at which the retry delay stops doubling, up to a day. Jitter adds up to 25 %. Default:
   * 5 minutes, or the retry delay if that is longer.
   */
  public QueueSettings maxRetryDelay(Duration time) {
    return put("max_retry_delay", Checks.wholeSeconds("maxRetryDelay", time));
  }

  /**
   * The queue to which jobs move when they die. They are ready there, so its workers run them. If
   * it is full or missing, they stay dead in their own queue. Default: none.
   */
  public QueueSettings deadLetterQueue(String name) {
    return put("dead_letter_queue", name);
  }

  /**
   * Whether jobs that die into this queue count their attempts from zero again. Set it on the
   * dead-letter queue, not on their own. Default: false.
   */
  public QueueSettings freshAttempts(boolean isOn) {
    return put("fresh_attempts", isOn);
  }

  /**
   * The time until a job without its own delay is ready, up to 15 minutes. It must be shorter than
   * the retention. Default: 0.
   */
  public QueueSettings delay(Duration time) {
    return put("delay", Checks.wholeSeconds("delay", time));
  }

  /**
   * Jobs expire this long after their send, even if they are delayed or running. Dead jobs stay.
   * From a minute to ten years. Default: 0, which means never.
   */
  public QueueSettings retention(Duration time) {
    return put("retention", Checks.wholeSeconds("retention", time));
  }

  /**
   * The time for which a receive over HTTP waits for a job, up to 20 s. Workers of this library
   * ignore it. Default: 0.
   */
  public QueueSettings waitTime(Duration time) {
    return put("wait_time", Checks.wholeSeconds("waitTime", time));
  }

  /**
   * The largest size of a payload with its attributes, from 1,024 bytes. Default: 1,048,576, which
   * is also the maximum.
   */
  public QueueSettings maxMessageBytes(int limit) {
    return put("max_message_bytes", limit);
  }

  /**
   * Whether workers get no new jobs. Producers can still send, and jobs still expire. Default:
   * false.
   */
  public QueueSettings paused(boolean isOn) {
    return put("paused", isOn);
  }

  /**
   * The number of jobs that all workers together can hold at a time. Default: 1,000,000, which is
   * also the maximum.
   */
  public QueueSettings maxLeased(int limit) {
    return put("max_leased", limit);
  }

  /**
   * Like {@link #maxLeased}, for each group. It does not limit jobs without a group. Default: 0,
   * which means no limit.
   */
  public QueueSettings maxLeasedPerGroup(int limit) {
    return put("max_leased_per_group", limit);
  }

  /**
   * The rate limit: jobs that all workers together get in one second, up to 1,000,000. They can all
   * begin at once. Default: 0, which means no limit.
   */
  public QueueSettings maxPerSecond(int limit) {
    return put("max_per_second", limit);
  }

  /**
   * Jobs that all workers together get in any stretch of {@link #ratePeriod}, up to 1,000,000,000.
   * Retries count, too, and all can begin at once. Default: 0, which means no limit.
   */
  public QueueSettings maxPerPeriod(int limit) {
    return put("max_per_period", limit);
  }

  /**
   * Like {@link #maxPerPeriod}, for each group. A group at its limit holds up no other, and jobs
   * without a group have no limit. Default: 0, which means no limit.
   */
  public QueueSettings maxPerPeriodPerGroup(int limit) {
    return put("max_per_period_per_group", limit);
  }

  /**
   * The period of {@link #maxPerPeriod} and {@link #maxPerPeriodPerGroup}, from a second to a day.
   * Default: a minute.
   */
  public QueueSettings ratePeriod(Duration time) {
    return put("rate_period", Checks.wholeSeconds("ratePeriod", time));
  }

  /**
   * Whether the jobs of each group run one after the other. A failing one holds up its group until
   * it is dead. Each job needs a group, and cannot have a priority or a delay. It can never change.
   * Default: false.
   */
  public QueueSettings fifo(boolean isOn) {
    return put("fifo", isOn);
  }

  /**
   * The time after a send for which its key is taken, whether or not the job has ended, up to 7
   * days. With 0, the key is taken until the job has ended. Default: 5 minutes.
   */
  public QueueSettings deduplicationWindow(Duration time) {
    return put("deduplication_window", Checks.wholeSeconds("deduplicationWindow", time));
  }

  /**
   * Whether a hash of the payload is the key of jobs without one. It needs {@link #fifo}. Default:
   * false.
   */
  public QueueSettings deduplicateContent(boolean isOn) {
    return put("deduplicate_content", isOn);
  }

  /** Whether each group has its own keys. It needs {@link #fifo}. Default: false. */
  public QueueSettings deduplicatePerGroup(boolean isOn) {
    return put("deduplicate_per_group", isOn);
  }

  /**
   * The time for which a job without {@link SendOptions#keep} stays with its result after its end,
   * up to 30 days. Default: 0, so such jobs have no result.
   */
  public QueueSettings keepFinished(Duration time) {
    return put("keep_finished", Checks.wholeSeconds("keepFinished", time));
  }

  /**
   * The number of finished jobs that stay, up to 100,000,000. Above it, the oldest ones are deleted
   * early. Default: 1,000,000.
   */
  public QueueSettings maxFinished(long limit) {
    return put("max_finished", limit);
  }

  /**
   * Whether the queue stores nothing, and gives a copy of each job to each queue that has it in
   * {@link #topics}. It can have only fifo, maxMessageBytes, tags and the settings for
   * deduplication. It can never change. Default: false.
   */
  public QueueSettings topic(boolean isOn) {
    return put("topic", isOn);
  }

  /**
   * Up to 100 existing topics, of whose later jobs the queue gets copies. Each needs the right
   * receive. If the caller also manages the topic and the queue is permanent, a send to the topic
   * fails while the queue is full. Otherwise the queue misses that job. An update replaces the
   * whole list. Default: none.
   */
  public QueueSettings topics(String... names) {
    return put("topics", List.copyOf(new TreeSet<>(List.of(names))));
  }

  /**
   * The queue is deleted with its jobs when it has had no consumer for this long, from 10 s to 7
   * days. It can never change. Default: 0, so the queue is permanent.
   */
  public QueueSettings deleteWhenIdle(Duration time) {
    return put("delete_when_idle", Checks.wholeSeconds("deleteWhenIdle", time));
  }

  /**
   * Up to 50 names and values by which operators find the queue. An update adds them. Default:
   * none.
   */
  public QueueSettings tags(Map<String, String> values) {
    return put("tags", Map.copyOf(values));
  }

  /** Attributes that have an effect only for clients of Amazon SQS. Default: none. */
  public QueueSettings sqsAttributes(Map<String, String> values) {
    return put("sqs_attributes", Map.copyOf(values));
  }

  /**
   * Queues whose subscriptions to this topic end. They keep their jobs. Only an update takes it.
   */
  public QueueSettings removeSubscribers(String... names) {
    return put("remove_subscribers", List.copyOf(new TreeSet<>(List.of(names))));
  }

  /**
   * Those of the topics whose jobs the queue misses while it is full, even if the caller manages
   * the topic. Only an update takes it, and it needs a cluster of version 0.5.
   */
  public QueueSettings nonblockingTopics(String... names) {
    return put("nonblocking_topics", List.copyOf(new TreeSet<>(List.of(names))));
  }

  private QueueSettings put(String name, Object value) {
    fields.compute(name, (key, old) -> value);
    return this;
  }
}
