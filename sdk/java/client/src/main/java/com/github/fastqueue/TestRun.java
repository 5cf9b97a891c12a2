package com.github.fastqueue;

import com.github.fastqueue.internal.codec.UnsavedValue;
import com.github.fastqueue.internal.codec.ValueFormat;
import com.github.fastqueue.internal.http.OutgoingMessage;
import com.github.fastqueue.internal.run.BatchHandlerRunner;
import com.github.fastqueue.internal.run.DeliveryInfo;
import com.github.fastqueue.internal.run.Ending;
import com.github.fastqueue.internal.run.HandlerRunner;
import com.github.fastqueue.internal.run.JobRun;
import com.github.fastqueue.internal.util.Causes;
import com.github.fastqueue.internal.util.Checks;
import com.github.fastqueue.internal.util.Errors;
import com.github.fastqueue.internal.util.Fields;
import java.time.Instant;
import java.time.OffsetDateTime;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.UUID;
import java.util.function.Consumer;

/**
 * Runs one attempt of a job without a node, for a test of its handler.
 *
 * <p>Values pass through the queue's codec, and the result is checked like that of a kept job.
 * Waits end at once. <b>The handler runs again from its first line after each step and wait,</b>
 * which shows effects outside steps.
 *
 * @param <I> the type of the payload
 * @param <O> the type of the result
 */
public final class TestRun<I, O> {
  /**
   * A follow-up job or a child.
   *
   * @param queue the name of its queue
   * @param data what its handler would get
   * @param fields its options, with the names of the API
   */
  public record Sent(String queue, Object data, Map<String, Object> fields) {
    static Sent of(OutgoingMessage message) {
      return new Sent(
          message.queue.name(), message.queue.payloads.decode(message.body), message.fields());
    }
  }

  /**
   * What a handler has done.
   *
   * @param <O> the type of the result
   * @param result null after an error
   * @param error what has failed the attempt, or an uncaught {@link Stopped}. It is not thrown, so
   *     check it
   * @param progress each text that it has reported
   * @param followUps the jobs of {@link Job#send}. After an error, only those of saved steps and
   *     restarts remain. A rollback adds the compensations
   * @param steps the entries of its steps, waits and calls since the last restart
   * @param children the jobs that its calls have sent
   * @param output what it has written with {@link Job#output}, without the repeats of replays
   */
  public record Result<O>(
      O result,
      Optional<Throwable> error,
      List<String> progress,
      List<Sent> followUps,
      List<StepEntry> steps,
      List<Sent> children,
      String output) {
    /** Reports whether the job has rolled back. {@link #error} then has the cause. */
    public boolean rolledBack() {
      return steps.stream().anyMatch(StepEntry::isRollback);
    }

    /** Returns "queue" or "group" if {@link #error} asks for that pause. */
    public Optional<String> pause() {
      return error.flatMap(e -> Causes.pauses(e).stream().findFirst()).map(e -> e.pauseScope);
    }

    /** Returns the compensations that neither a rollback has sent nor a commit has dropped. */
    public List<StepEntry> heldCompensations() {
      return rolledBack()
          ? List.of()
          : steps.stream().filter(entry -> entry.kind().equals("compensation")).toList();
    }
  }

  /** Stands for the timeout of a child in {@link #children}, or of a wait in {@link #signal}. */
  public static final Object TIMEOUT = new Object();

  private final JobQueue<I, O> queue;
  private final Handler<I, O> handler;
  private final List<Middleware> middleware = new ArrayList<>();
  private final List<Map<String, String>> failures = new ArrayList<>();
  private final List<Job.Signal<Object>> signals = new ArrayList<>();
  private final Map<String, List<?>> children = new HashMap<>();
  private Consumer<SendOptions> options = o -> {};
  private boolean isLast;
  private String id = "00000000-0000-0000-0000-000000000001";
  private String diedIn;
  private String topic;
  private String planned;
  private Map<String, Object> compensates;
  private String stopAt;
  private String stopReason;
  private boolean stopsAtStep;
  private int maxRestarts = 100;

  private TestRun(JobQueue<I, O> queue, Handler<I, O> handler) {
    this.queue = queue;
    this.handler = handler;
  }

  /** Prepares a run. The queue gives its name and its types, and gets no request. */
  public static <I, O> TestRun<I, O> of(JobQueue<I, O> queue, Handler<I, O> handler) {
    return new TestRun<>(queue, handler);
  }

  /** Gives the job a key, a group, a set or attributes. */
  public TestRun<I, O> options(Consumer<SendOptions> options) {
    this.options = options;
    return this;
  }

  /** Adds middleware, as for a worker. */
  public TestRun<I, O> middleware(Middleware middleware) {
    this.middleware.add(middleware);
    return this;
  }

  /** Adds an earlier attempt, which also raises {@link Job#attempt}. */
  public TestRun<I, O> failure(String error) {
    failures.add(Map.of("Error", error, "Worker", "test", "Failed", Instant.EPOCH.toString()));
    return this;
  }

  /** Sets {@link Job#id}, and so {@link Job#turnId}. By default, all runs have the same ID. */
  public TestRun<I, O> id(String id) {
    this.id = id;
    return this;
  }

  /** Makes it the last attempt, so a step that throws gives {@link StepFailed}. */
  public TestRun<I, O> lastAttempt() {
    isLast = true;
    return this;
  }

  /** Makes the job a dead letter from a queue. */
  public TestRun<I, O> diedIn(String queue) {
    diedIn = queue;
    return this;
  }

  /** Makes the job a copy from a topic. */
  public TestRun<I, O> topic(String topic) {
    this.topic = topic;
    return this;
  }

  /** Makes it the job of a schedule, with this time as {@link Job#planned}. */
  public TestRun<I, O> planned(OffsetDateTime time) {
    planned = time.toString();
    return this;
  }

  /**
   * Makes the job the compensation of a step or call of the job "parent" in the queue "parents".
   *
   * @param ends the value of the step, or the result of each child. An exception is a failure
   */
  public TestRun<I, O> compensates(String step, String reason, boolean isCall, List<?> ends) {
    var format = new ValueFormat<Object>("value", Object.class, queue.client.settings.codec);
    List<String> texts =
        ends.stream().map(end -> end instanceof Throwable ? null : format.encode(end)).toList();
    compensates =
        new HashMap<>(
            Map.of("Queue", "parents", "MessageId", "parent", "Step", step, "Reason", reason));
    compensates.put("Value", texts.size() == 1 ? texts.get(0) : null);
    compensates.put("Values", isCall ? texts : null);
    return this;
  }

  /** Adds a signal. A wait times out if it gets none, or the value {@link #TIMEOUT}. */
  public TestRun<I, O> signal(String name, Object value) {
    signals.add(new Job.Signal<>(name, value));
    return this;
  }

  /**
   * Gives a call a result, an exception or {@link #TIMEOUT} for each of its children. An exception
   * other than {@link GiveUp} stands for a child that has used up its attempts.
   */
  public TestRun<I, O> children(String name, List<?> ends) {
    children.put(name, ends);
    return this;
  }

  /**
   * Stops the job when it first reaches a wait or call, or "restart". If that is not stoppable, a
   * later one throws {@link Stopped}. A job that holds compensations rolls back instead. The reason
   * can be null.
   */
  public TestRun<I, O> stopAt(String name, String reason) {
    stopAt = name;
    stopReason = reason;
    stopsAtStep = false;
    return this;
  }

  /** Like {@link #stopAt}, but the stop arrives just before a step. */
  public TestRun<I, O> stopBefore(String step, String reason) {
    stopAt(step, reason);
    stopsAtStep = true;
    return this;
  }

  /** Limits the restarts that the run follows. One more ends it with an error. Default: 100. */
  public TestRun<I, O> maxRestarts(int most) {
    maxRestarts = Checks.range("maxRestarts", most, 0, Integer.MAX_VALUE);
    return this;
  }

  /** Runs the handler in this thread. */
  public Result<O> run(I data) {
    var handling = new HandlerRunner<>(queue.ref, handler, middleware, List.of());
    var host = new FakeCluster(isLast ? 1 : 0, queue.client.settings.codec, signals, children);
    OutgoingMessage sent = queue.ref.outgoing(data, options);
    host.stopAt(stopAt, stopReason, stopsAtStep);
    int restarts = 0;
    for (int attempt = failures.size() + 1; ; attempt = 1) {
      var job = job(message(sent, attempt, restarts, host), host);
      try {
        Ending ending = handling.attempt(job);
        Fields request = Fields.of(ending.fields());
        if (ending.equals(Ending.STOPPED)) {
          return host.stopped(job);
        }
        if (ending.isRestart()) {
          if (diedIn != null) {
            throw new GiveUp("invalid_step: a dead letter cannot restart");
          }
          if (restarts == maxRestarts && !host.stopsRestart()) {
            throw Errors.invalid(
                "The job restarts more than %s times. End its loop, or raise TestRun.maxRestarts."
                    .formatted(maxRestarts));
          }
          if (host.restart(job.usedFlow().called)) {
            restarts++;
            sent =
                new OutgoingMessage(
                    request.part("Restart").orElseThrow().text("MessageBody"), options);
          }
        } else if (ending.waitName() != null) {
          host.endWait(request, job.usedFlow());
        } else if (!host.hasNewEntries()) {
          host.checkCommitted();
          return outcome(queue, job, ending, null);
        }
      } catch (Exception | JobCancelled e) {
        return host.failed(job, e);
      }
    }
  }

  /** Calls a batch handler once in this thread, and returns the outcome of each job. */
  public static <I, O> List<Result<O>> runBatch(
      JobQueue<I, O> queue, BatchHandler<I> handler, List<I> data) {
    var jobs = new ArrayList<JobRun>();
    for (I payload : data) {
      var run = of(queue, null).id(new UUID(0, jobs.size() + 1L).toString());
      var host = new FakeCluster(0, queue.client.settings.codec, List.of(), Map.of());
      Fields message = run.message(queue.ref.outgoing(payload, run.options), 1, 0, host);
      jobs.add(run.job(message, host));
    }
    var errors = new HashMap<JobRun, Throwable>();
    var done = new BatchHandlerRunner<>(queue.ref, handler, data.size(), 0).attempt(jobs, errors);
    return jobs.stream().map(job -> outcome(queue, job, done.get(job), errors.get(job))).toList();
  }

  private static <O> Result<O> outcome(
      JobQueue<?, O> queue, JobRun job, Ending end, Throwable error) {
    var host = (FakeCluster) job.host;
    if (error != null) {
      return host.failed(job, error);
    }
    var text = (String) end.fields().getOrDefault("Result", "");
    O result = UnsavedValue.decode("The result", text, queue.ref.results);
    return host.result(result, null, job.followUps.list());
  }

  private JobRun job(Fields message, FakeCluster host) {
    return new JobRun(queue.ref, message, host, DeliveryInfo.SIMULATED);
  }

  private Fields message(OutgoingMessage sent, int attempt, int restarts, FakeCluster host) {
    var system =
        new HashMap<String, Object>(
            Map.of(
                "ApproximateReceiveCount",
                attempt,
                "SentTimestamp",
                System.currentTimeMillis(),
                "KeepSeconds",
                1));
    system.put("DeadLetterQueueSource", diedIn);
    List.of("MessageDeduplicationId", "MessageGroupId", "Set")
        .forEach(name -> system.put(name, sent.option(name)));
    var message =
        new HashMap<String, Object>(
            Map.of(
                "MessageId",
                id,
                "Body",
                sent.body,
                "SystemAttributes",
                system,
                "Failures",
                restarts > 0 ? List.of() : failures,
                "Steps",
                host.beginRun()));
    message.put("Restarts", restarts);
    message.put("Tries", host.tries());
    message.put("Uncounted", attempt > 1); // the given failures count for the first step
    message.put("Attributes", sent.fields().get("MessageAttributes"));
    message.put("Topic", topic);
    message.put("Planned", planned);
    message.put("Compensates", compensates);
    message.put("Confirm", isLast ? true : null);
    return Fields.of(message);
  }
}
