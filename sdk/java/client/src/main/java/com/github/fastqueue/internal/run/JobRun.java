package com.github.fastqueue.internal.run;

import static com.github.fastqueue.internal.Access.JOBS;

import com.github.fastqueue.Job;
import com.github.fastqueue.internal.codec.ValueFormat;
import com.github.fastqueue.internal.http.ClientSettings;
import com.github.fastqueue.internal.http.OutgoingMessage;
import com.github.fastqueue.internal.http.QueueRef;
import com.github.fastqueue.internal.util.Errors;
import com.github.fastqueue.internal.util.Fields;
import com.github.fastqueue.internal.util.Text;
import java.util.List;
import java.util.Optional;

/**
 * One run of a job, from its delivery until its handler has ended. The worker and the rules of
 * steps share this state, and the handler sees it as a {@link Job}.
 */
public final class JobRun {
  /** What handlers, middleware, tracers and frameworks get. */
  public final Job view;

  public final Fields message;
  public final JobHost host;
  public final DeliveryInfo delivery;
  public final ClientSettings settings;
  final ValueFormat<?> payloads;
  boolean wantsRetry; // the handler's latest call has thrown a RetryAfter that would run it again
  public final FollowUps followUps = new FollowUps();
  public final TimeLimitPauses pauses = new TimeLimitPauses();
  public final Cancellation cancellation = new Cancellation();
  public volatile String progress = "";
  public volatile boolean hasProgress;
  boolean isInBatch;
  boolean logsStack = true; // false if another job of its batch logs the same error

  /** The response to a write has said that a rollback waits for the end of this run. */
  public volatile boolean mustRollBack;

  /** The cluster has asked this run to end, because its job is stopped or replaced. */
  public volatile boolean isInterrupted;

  public volatile OutputBuffer output; // null until the run writes something
  volatile double beganAt; // when this run's handler was called

  private final QueueRef<?, ?> queue;
  // The lock guards the fields below it, because steps can run in threads.
  private final Object lock = new Object();
  private volatile boolean isClosed;
  private boolean hasReturned;
  private volatile Flow flow;

  public JobRun(QueueRef<?, ?> queue, Fields message, JobHost host, DeliveryInfo delivery) {
    this.queue = queue;
    this.settings = queue.api.settings;
    this.payloads = queue.payloads;
    this.message = message;
    this.host = host;
    this.delivery = delivery;
    this.view = JOBS.newJob(this);
  }

  /** Returns an unmodifiable list for a batch handler or a framework. */
  public static List<Job> views(List<JobRun> jobs) {
    return jobs.stream().map(job -> job.view).toList();
  }

  public String id() {
    return message.text("MessageId");
  }

  public String queue() {
    return queue.name();
  }

  public int attempt() {
    return flow != null && flow.hasSaved
        ? 1
        : system("ApproximateReceiveCount").map(Integer::parseInt).orElse(1);
  }

  public boolean lastAttempt() {
    return (flow != null && flow.hasSaved) ? flow.maxAttempts == 1 : message.has("Confirm");
  }

  public Optional<String> diedIn() {
    return system("DeadLetterQueueSource");
  }

  public Optional<String> group() {
    return system("MessageGroupId");
  }

  @Override
  public String toString() {
    return "Job " + id() + " in " + queue();
  }

  public void addOutput(String text) {
    String given = String.valueOf(text);
    boolean isOver = isClosed && (flow == null || !flow.hasRunningStep);
    boolean isMuted = message.has("Steps") && flow().guard.isMuted();
    // A cluster that is too old for steps takes no output either.
    if (!given.isEmpty() && !isOver && !isMuted && delivery.allowsSteps()) {
      host.wrote(this, Text.size(given) < 0 ? given.replaceAll("\\p{Cs}", "\ufffd") : given);
    }
  }

  /** Returns where a job.send of the current code belongs. */
  public FollowUps currentSends() {
    return flow == null ? followUps : flow.currentSends();
  }

  public void addFollowUp(FollowUps sends, OutgoingMessage next) {
    synchronized (lock) {
      if (isClosed && sends == followUps) {
        throw Errors.invalid("The handler has ended, so job.send comes too late. Use queue.send.");
      }
      sends.add(next);
    }
  }

  public Optional<String> system(String name) {
    return message.part("SystemAttributes").flatMap(all -> all.optional(name));
  }

  public OutputBuffer openOutput() {
    synchronized (lock) {
      if (output == null) {
        output = new OutputBuffer();
      }
      return output;
    }
  }

  /** Returns null unless the run has used steps. */
  public Flow usedFlow() {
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

  public Flow flow() {
    synchronized (lock) {
      if (flow == null) {
        flow = new Flow(this, isClosed, hasReturned);
      }
      return flow;
    }
  }
}
