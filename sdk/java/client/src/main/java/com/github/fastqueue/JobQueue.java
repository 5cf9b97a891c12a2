package com.github.fastqueue;

import com.github.fastqueue.internal.codec.ValueFormat;
import com.github.fastqueue.internal.http.CommittedSends;
import com.github.fastqueue.internal.http.OutgoingMessage;
import com.github.fastqueue.internal.http.QueueRef;
import com.github.fastqueue.internal.util.Checks;
import com.github.fastqueue.internal.util.Errors;
import java.time.ZoneId;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.stream.Stream;

/**
 * A queue, or a topic. Threads can share it.
 *
 * @param <I> the type of its payloads
 * @param <O> the type of its results
 */
public final class JobQueue<I, O> {
  final FastQueue client;
  final QueueRef<I, O> ref;
  private final String name;
  private final boolean hasResultType;
  private volatile QueueSetup created;

  JobQueue(
      FastQueue client,
      String name,
      ValueFormat<I> payloads,
      ValueFormat<O> results,
      boolean hasResultType) {
    this.client = client;
    this.name = Checks.name("queue", name);
    this.ref = new QueueRef<>(client.api, name, payloads, results, client.handled);
    this.hasResultType = hasResultType;
  }

  /** Returns the name of the queue. */
  public String name() {
    return name;
  }

  /**
   * Creates the queue unless it exists. It then holds a million jobs, and gives each 20 attempts
   * with up to an hour between them. It keeps results for a day if you have named their type, and
   * always in Spring.
   */
  public JobQueue<I, O> create() {
    return create(s -> {});
  }

  /**
   * Creates the queue with settings. An existing queue stays as it is, and any right on it is
   * enough. If its settings differ, this logs a warning, and {@link #update} changes them.
   *
   * @throws FastQueueException.Conflict if that queue lacks one of the topics, or should be a topic
   *     or a limiter
   */
  public JobQueue<I, O> create(Consumer<QueueSettings> settings) {
    var setup = new QueueSetup(client.api, name, settings);
    setup.declare();
    client.settings.aroundCreate.accept(() -> setup.create(hasResultType));
    created = setup;
    return this;
  }

  /**
   * Repeats the last {@code create} of this object if that had {@code deleteWhenIdle}. It is for
   * frameworks that restart a worker.
   */
  public void restoreIfTemporary() {
    QueueSetup setup = created;
    if (setup != null && setup.isTemporary()) {
      setup.create(hasResultType);
    }
  }

  /** Changes the given settings, and leaves the others. It needs the right manage. */
  public JobQueue<I, O> update(Consumer<QueueSettings> settings) {
    new QueueSetup(client.api, name, settings).update();
    return this;
  }

  /** Returns the settings and the numbers of messages, with the names of the API. */
  public Map<String, Object> details() {
    return client.api.queueDetails(name).toMap();
  }

  /** Deletes the queue with all its jobs. Returns false if there was none. */
  public boolean delete() {
    return client.api.delete("/v1/queues/" + name, "queue_not_found");
  }

  /** Sends a job, and returns when a majority of the nodes has it on disk. */
  public JobHandle<O> send(I data) {
    return send(data, o -> {});
  }

  /** Sends a job with options. It has a result only if it is {@linkplain SendOptions#keep kept}. */
  public JobHandle<O> send(I data, Consumer<SendOptions> options) {
    return new Sender<>(this).one(ref.outgoing(data, options));
  }

  /**
   * Sends a job once the open transaction of Spring has committed, or now if there is none. If the
   * cluster cannot take the job then, the client repeats the send in the background. <b>A crash
   * before that loses the job,</b> which the outbox prevents.
   *
   * @throws FastQueueException.Unavailable if too many such jobs still wait
   */
  public void sendOnCommit(I data) {
    sendOnCommit(data, o -> {});
  }

  /** Sends a job with options once the open transaction has committed. */
  public void sendOnCommit(I data, Consumer<SendOptions> options) {
    Framework framework = client.framework;
    if (framework == null && client.api.recording == null) {
      throw new IllegalStateException(
          "Only a FastQueue that is a bean of Spring sees transactions. Use send after the commit.");
    }
    OutgoingMessage message = ref.outgoing(data, options);
    message.checkRanges();
    var sends = client.committedSends.computeIfAbsent(name, _ -> new CommittedSends(ref));
    sends.checkRoom();
    Runnable send =
        () -> {
          client.settings.tracing.inject(List.of(message));
          sends.send(message);
        };
    if (framework == null || !framework.afterCommit(send)) {
      new Sender<>(this).one(message);
    }
  }

  /**
   * Sends any number of jobs in their order, with few requests.
   *
   * @throws FastQueueException.Batch if only some are stored
   */
  public List<JobHandle<O>> sendMany(Collection<? extends I> items) {
    return sendMany(items, o -> {});
  }

  /** Sends jobs with the same options. To give each one a key, use {@link #sendMessages}. */
  public List<JobHandle<O>> sendMany(Collection<? extends I> items, Consumer<SendOptions> options) {
    List<OutgoingMessage> messages =
        Message.<I>all(items, options).stream()
            .map(m -> ref.outgoing(m.data(), m.options()))
            .toList();
    if (messages.stream().anyMatch(m -> m.isLostBehind(messages.get(0)))) {
      throw Errors.invalid(
          "sendMany gives one key to different payloads, so only the first would run."
              + " Use sendMessages to give each job its own key.");
    }
    return new Sender<>(this).many(messages);
  }

  /** Like {@link #sendMany(Collection)}, for jobs with options of their own. */
  public List<JobHandle<O>> sendMessages(Collection<Message<I>> messages) {
    return new Sender<>(this)
        .many(messages.stream().map(m -> ref.outgoing(m.data(), m.options())).toList());
  }

  /**
   * Returns the fields that a send would have, with the names of the API and the current trace. It
   * sends nothing, and is for an outbox.
   */
  public Map<String, Object> entry(I data, Consumer<SendOptions> options) {
    OutgoingMessage message = ref.outgoing(data, options);
    message.checkRanges();
    client.settings.tracing.inject(List.of(message));
    return message.fields();
  }

  /** Returns the handle of an earlier job, without a request. */
  public JobHandle<O> job(String id) {
    return new JobHandle<>(this, Checks.shortText("ID", id), false, null, null, false);
  }

  /**
   * Returns the handle of the newest job with this key that has not ended, whatever the
   * deduplication window. It makes no request.
   */
  public JobHandle<O> jobByKey(String key) {
    return jobByKey(key, null, false);
  }

  /**
   * Returns the handle for a key, without a request.
   *
   * @param group is needed if the queue has {@code deduplicatePerGroup}, and otherwise null
   * @param ended whether the key can also name a dead or kept job, which a cancel then deletes
   */
  public JobHandle<O> jobByKey(String key, String group, boolean ended) {
    return new JobHandle<>(this, null, false, Checks.shortText("key", key), group, ended);
  }

  /**
   * Creates or updates a schedule, which sends the job at the times of {@code cron}. That has five
   * fields, such as "15 2 * * *". All queues share the names of schedules.
   *
   * @param zone a region such as Europe/Berlin, or UTC
   */
  public void schedule(String name, String cron, ZoneId zone, I data) {
    schedule(name, cron, zone, data, o -> {});
  }

  /** Schedules a job of up to 16 KiB, with any options except {@code at} and {@code set}. */
  public void schedule(
      String name, String cron, ZoneId zone, I data, Consumer<SendOptions> options) {
    Schedules.checkZone(cron, zone);
    var schedule = Schedules.declare(name, cron, zone, this.name, ref.outgoing(data, options));
    Schedules.put(client.api, List.of(schedule));
  }

  /** Deletes a schedule. Returns false if there was none. */
  public boolean unschedule(String name) {
    return client.api.delete(
        "/v1/schedules/" + Checks.name("schedule", name), "schedule_not_found");
  }

  /**
   * Creates or replaces the schedule of one customer, which sends the job at the times of {@code
   * cron}. The queue needs {@link QueueSettings#maxSchedules}, and the caller only the send
   * permission. Like a send, this throws inside a transaction of Spring.
   *
   * @param id names the schedule within this queue, in up to 128 bytes
   * @param zone a region such as Europe/Berlin, or UTC
   */
  public void scheduleFor(String id, String cron, ZoneId zone, I data) {
    scheduleFor(id, cron, zone, data, o -> {});
  }

  /**
   * Schedules a customer's job of up to 1 KiB, with any options except {@code at} and {@code set}.
   * Give it the customer's group, by which {@link FastQueue#erase} finds the schedule.
   */
  public void scheduleFor(
      String id, String cron, ZoneId zone, I data, Consumer<SendOptions> options) {
    Schedules.putFor(this, id, cron, zone, ref.outgoing(data, options));
  }

  /** Deletes the schedule of a customer, but not its jobs. Returns false if there was none. */
  public boolean unscheduleFor(String id) {
    return Schedules.deleteFor(this, id);
  }

  /**
   * Returns the schedules of {@link #scheduleFor} in the order of their IDs. The stream makes
   * further requests as you read it. It needs the receive permission.
   */
  public Stream<CustomerSchedule> schedules() {
    return Schedules.list(this, "");
  }

  /** Like {@link #schedules}, but only those whose jobs have the given group. */
  public Stream<CustomerSchedule> schedulesOfGroup(String group) {
    return Schedules.list(this, Schedules.condition("group", group));
  }

  /** Returns the schedule of {@link #scheduleFor} with an ID. */
  public Optional<CustomerSchedule> scheduleOf(String id) {
    return Schedules.list(this, Schedules.condition("id", id)).findFirst();
  }

  /**
   * Creates a set that sends a job to this queue at its end, even if members have failed. Seal it
   * after the last member, or it expires after a day. Its name stays taken for 7 days after its
   * end.
   *
   * @param job has up to 16 KiB, and no {@code at}, {@code key}, {@code ifExists} or {@code set}.
   *     With null, the set only counts
   */
  public JobSet createSet(String name, Message<I> job) {
    return client.set(name).create(this, job, false);
  }

  /**
   * Like {@link #createSet}, but a retried handler continues with the set of its earlier attempt.
   * If that is sealed, this client skips its members until {@link JobSet#seal}. If it is still
   * open, members join again unless their key is taken, so give each one a key.
   */
  public JobSet ensureSet(String name, Message<I> job) {
    return client.set(name).create(this, job, true);
  }

  /** Runs one job at a time, without a time limit, as {@link Worker#run} does. */
  public void work(Handler<I, O> handler) {
    work(handler, o -> {});
  }

  /** Runs jobs with options, as {@link Worker#run} does. A {@link Worker} takes several queues. */
  public void work(Handler<I, O> handler, Consumer<WorkOptions> options) {
    new Worker().add(this, handler, options).run();
  }

  @Override
  public String toString() {
    return ref.toString();
  }
}
