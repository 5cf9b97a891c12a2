package com.github.fastqueue;

import static com.github.fastqueue.Access.JOBS;

import java.util.List;
import java.util.Optional;

/**
 * One run of a job, from its delivery until its handler has ended. The worker and the rules of
 * steps share this state, and the handler sees it as a {@link Job}.
 */
final class JobRun {
  /** What handlers, middleware, tracers and frameworks get. */
  final Job view;

  final Fields message;
  final Host host;
  final Delivery delivery;
  final Settings settings;
  final Format<?> payloads;
  boolean wantsRetry; // the handler's latest call has thrown a RetryAfter that would run it again
  final FollowUps followUps = new FollowUps();
  final Pauses pauses = new Pauses();
  final Cancellation cancellation = new Cancellation();
  volatile String progress = "";
  volatile boolean hasProgress;
  boolean isInBatch;
  boolean logsStack = true; // false if another job of its batch logs the same error

  /** The response to a write has said that a rollback waits for the end of this run. */
  volatile boolean mustRollBack;

  /** The cluster has asked this run to end, because its job is stopped or replaced. */
  volatile boolean isInterrupted;

  volatile OutputBuffer output; // null until the run writes something
  volatile double beganAt; // when this run's handler was called

  private final QueueRef<?, ?> queue;
  // The lock guards the fields below it, because steps can run in threads.
  private final Object lock = new Object();
  private volatile boolean isClosed;
  private boolean hasReturned;
  private volatile Flow flow;

  JobRun(QueueRef<?, ?> queue, Fields message, Host host, Delivery delivery) {
    this.queue = queue;
    this.settings = queue.api.settings;
    this.payloads = queue.payloads;
    this.message = message;
    this.host = host;
    this.delivery = delivery;
    this.view = JOBS.newJob(this);
  }

  /** Returns an unmodifiable list for a batch handler or a framework. */
  static List<Job> views(List<JobRun> jobs) {
    return jobs.stream().map(job -> job.view).toList();
  }

  String id() {
    return message.text("MessageId");
  }

  String queue() {
    return queue.name();
  }

  int attempt() {
    return flow != null && flow.hasSaved
        ? 1
        : system("ApproximateReceiveCount").map(Integer::parseInt).orElse(1);
  }

  boolean lastAttempt() {
    return (flow != null && flow.hasSaved) ? flow.maxAttempts == 1 : message.has("Confirm");
  }

  Optional<String> diedIn() {
    return system("DeadLetterQueueSource");
  }

  Optional<String> group() {
    return system("MessageGroupId");
  }

  @Override
  public String toString() {
    return "Job " + id() + " in " + queue();
  }

  void addOutput(String text) {
    String given = String.valueOf(text);
    boolean isOver = isClosed && (flow == null || !flow.hasRunningStep);
    boolean isMuted = message.has("Steps") && flow().guard.isMuted();
    // A cluster that is too old for steps takes no output either.
    if (!given.isEmpty() && !isOver && !isMuted && delivery.allowsSteps()) {
      host.wrote(this, Text.size(given) < 0 ? given.replaceAll("\\p{Cs}", "\ufffd") : given);
    }
  }

  /** Returns where a job.send of the current code belongs. */
  FollowUps currentSends() {
    return flow == null ? followUps : flow.currentSends();
  }

  void addFollowUp(FollowUps sends, Outgoing next) {
    synchronized (lock) {
      if (isClosed && sends == followUps) {
        throw Errors.invalid("The handler has ended, so job.send comes too late. Use queue.send.");
      }
      sends.add(next);
    }
  }

  Optional<String> system(String name) {
    return message.part("SystemAttributes").flatMap(all -> all.optional(name));
  }

  OutputBuffer openOutput() {
    synchronized (lock) {
      if (output == null) {
        output = new OutputBuffer();
      }
      return output;
    }
  }

  /** Returns null unless the run has used steps. */
  Flow usedFlow() {
    return flow;
  }

  /** Ends the run, and waits for its steps. Returns false if the handler decides the outcome. */
  boolean close(boolean hasReturned) {
    if (hasReturned && flow != null) {
      flow.awaitBranches();
    }
    synchronized (lock) {
      isClosed = true;
      this.hasReturned = hasReturned;
    }
    return flow != null && flow.close(hasReturned);
  }

  Flow flow() {
    synchronized (lock) {
      if (flow == null) {
        flow = new Flow(this, isClosed, hasReturned);
      }
      return flow;
    }
  }
}
