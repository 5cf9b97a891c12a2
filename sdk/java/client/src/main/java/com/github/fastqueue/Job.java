package com.github.fastqueue;

import com.github.fastqueue.internal.codec.ValueFormat;
import com.github.fastqueue.internal.http.OutgoingMessage;
import com.github.fastqueue.internal.run.ChildCalls;
import com.github.fastqueue.internal.run.FollowUps;
import com.github.fastqueue.internal.run.JobRun;
import com.github.fastqueue.internal.run.Step;
import com.github.fastqueue.internal.run.Waits;
import com.github.fastqueue.internal.util.Checks;
import com.github.fastqueue.internal.util.Fields;
import com.github.fastqueue.internal.util.Text;
import java.lang.reflect.Type;
import java.time.Duration;
import java.time.Instant;
import java.time.OffsetDateTime;
import java.util.Collection;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.function.Consumer;

/**
 * A running job, as its handler sees it.
 *
 * <p><b>The worker interrupts the handler's thread</b> when the job is cancelled, or when its
 * lease, time limit or drain time is over. A job that ignores this loses its slot after two
 * seconds. In a queue that is {@linkplain QueueSettings#interruptible interruptible}, a stop or a
 * replacement interrupts it, too. The job then keeps its slot and its lease until its handler has
 * ended, and any exception cancels it.
 *
 * <p>A handler or step that returns while this interrupt is still set has not finished, as if it
 * had thrown. If its work is done, it can clear the interrupt with {@link Thread#interrupted}.
 *
 * <p>A job with steps saves its progress, and waits without a worker. <b>After a failure or a wait,
 * its handler runs again from the first line,</b> and only saved steps are skipped.
 */
public final class Job {
  /**
   * An earlier attempt of a job.
   *
   * @param error its reason
   * @param worker the process that ran it
   * @param failed when it failed
   */
  public record Failure(String error, String worker, Instant failed) {}

  /**
   * The signal that has ended a {@link #waitAny}.
   *
   * @param <T> the type of its value
   * @param name its name
   * @param value its value, which can be null
   */
  public record Signal<T>(String name, T value) {}

  /** The function of a step without a value. */
  @FunctionalInterface
  public interface Action {
    /** Does the work of the step. */
    void run() throws Exception;
  }

  private static final int MAX_PROGRESS_BYTES = 1024;

  final JobRun run;

  Job(JobRun run) {
    this.run = run;
  }

  /** Returns the ID of the job, which is the same in every attempt. */
  public String id() {
    return run.id();
  }

  /**
   * Returns an ID for idempotency keys, which lasts across retries and changes at each {@link
   * #restart}. Before the first restart, it equals {@link #id}.
   */
  public String turnId() {
    long restarts = run.message.number("Restarts");
    return restarts == 0 ? id() : id() + "-" + restarts;
  }

  /** Returns the name of its queue. */
  public String queue() {
    return run.queue();
  }

  /** Returns its attributes. Those with a type appear as their text or base64. */
  public Map<String, String> attributes() {
    var all = new LinkedHashMap<String, String>();
    run.message
        .part("Attributes")
        .ifPresent(given -> {
          for (String name : given.names()) {
            all.put(
                name,
                given
                    .part(name)
                    .map(typed -> typed.text("StringValue") + typed.text("BinaryValue"))
                    .orElseGet(() -> given.text(name)));
          }
        });
    return Collections.unmodifiableMap(all);
  }

  /** Returns the number of this attempt, from 1. It is 1 again after each saved step or wait. */
  public int attempt() {
    return run.attempt();
  }

  /** Reports whether the job is dead if this attempt fails. That needs {@code maxAttempts}. */
  public boolean lastAttempt() {
    return run.lastAttempt();
  }

  /** Returns the latest 10 failed attempts, with the newest one last. */
  public List<Failure> failures() {
    return run.message.list("Failures").stream()
        .map(f ->
            new Failure(f.text("Error"), f.text("Worker"), f.time("Failed").orElse(Instant.EPOCH)))
        .toList();
  }

  /** Returns the queue in which the job has died, if it has come to this one as a dead letter. */
  public Optional<String> diedIn() {
    return run.diedIn();
  }

  /** Returns what the job undoes, if it is a compensation. */
  public Optional<Compensates> compensates() {
    return Compensates.of(run.message, run.settings.codec);
  }

  /** Returns the topic from which the job is a copy. */
  public Optional<String> topic() {
    return run.message.optional("Topic");
  }

  /** Returns its group. */
  public Optional<String> group() {
    return run.group();
  }

  /** Returns its deduplication key. */
  public Optional<String> key() {
    return run.system("MessageDeduplicationId");
  }

  /** Returns the name of the set that counts it. */
  public Optional<String> set() {
    return run.system("Set");
  }

  /** Returns how the members of a set have ended, if that set has sent this job. */
  public Optional<SetCounts> setCounts() {
    return Optional.ofNullable(attributes().get("fastqueue.set"))
        .map(Fields::parse)
        .map(SetCounts::of);
  }

  /** Returns when it was sent. */
  public Instant sent() {
    return Instant.ofEpochMilli(run.system("SentTimestamp").map(Long::parseLong).orElse(0L));
  }

  /**
   * Returns the planned time if a schedule has sent the job. It has the offset of the schedule's
   * time zone, so its date is the customer's day. It is the same in every attempt.
   */
  public Optional<OffsetDateTime> planned() {
    return run.message.optional("Planned").map(OffsetDateTime::parse);
  }

  /**
   * Reports whether the job must end, or the step in this thread has timed out. Unlike the
   * interrupt of a thread, nothing clears this.
   */
  public boolean cancelled() {
    return run.cancellation.cause() != null || Step.reachedTimeout(run) != null;
  }

  /** Throws {@link JobCancelled} if the job, or its whole batch, must end. Call it in loops. */
  public void check() {
    String told = run.cancellation.ofHandler().cause();
    String cause = told != null ? told : Step.reachedTimeout(run);
    if (cause != null) {
      throw new JobCancelled(cause);
    }
  }

  /** Sleeps in any thread, but throws {@link JobCancelled} as soon as the job must end. */
  public void sleep(Duration time) throws InterruptedException {
    try {
      double seconds = Step.reachedTimeout(run) == null ? Checks.seconds("time", time) : 0;
      run.cancellation.ofHandler().await(seconds);
    } catch (InterruptedException e) {
      check();
      throw e;
    }
    check();
  }

  /** Shows the last 1,024 bytes of a text in the job's status. It does not block. */
  public void progress(String text) {
    run.progress = Text.tail(String.valueOf(text), MAX_PROGRESS_BYTES);
    run.hasProgress = true;
    run.host.progressed(run.progress);
  }

  /**
   * Adds a text to the job's live output, which {@link JobHandle#output()} follows. It adds no line
   * break, never blocks, and works in any thread until the handler has ended.
   *
   * <p>The worker sends up to 64 KiB a second, and drops the oldest text once 256 KiB wait. A job
   * keeps its newest 1 MiB. A replay does not repeat what came before the job's newest step or
   * wait.
   */
  public void output(String text) {
    run.addOutput(text);
  }

  /**
   * Adds one of up to 500 follow-up jobs. The cluster sends it together with the end of this job,
   * and only if the handler returns. In a listener of the Spring starter, a rollback of the
   * transaction around this call drops it.
   *
   * <p>If its queue is full, the worker waits for room, and does not run the handler again. If the
   * queue rejects it, or is still forbidden after 15 seconds, this job is dead. If the queue is
   * still missing then, the attempt fails.
   *
   * <p>In the thread of a step, the job is instead sent with the save of that step, exactly once. A
   * step that fails sends nothing. If you catch a {@link FlowFailure} or {@link Stopped}, send jobs
   * and throw it again, those jobs are sent, too. A wait for a signal with unsent follow-up jobs
   * makes the job dead.
   */
  public <I> void send(JobQueue<I, ?> to, I data) {
    send(to, data, o -> {});
  }

  /** Adds a follow-up job with options. */
  public <I> void send(JobQueue<I, ?> to, I data, Consumer<SendOptions> options) {
    FollowUps sends = run.currentSends();
    OutgoingMessage next;
    try {
      next = to.ref.outgoing(data, options).to(to.ref);
    } catch (FastQueueException.Invalid e) {
      throw new GiveUp(e).fromLibrary(); // a retry would only repeat the handler's work
    }
    JobSet.noteFollowUp(this, next);
    run.settings.tracing.inject(List.of(next));
    run.addFollowUp(sends, next);
    run.host.afterFollowUp(() -> sends.drop(next));
  }

  /**
   * Returns the value that the job has saved under a name. Without one, it calls the function, and
   * saves its value. <b>A step can still run twice,</b> if the worker dies before the save.
   *
   * <p>If the function throws, the attempt fails, even if the handler catches everything. In the
   * last attempt, or with {@link GiveUp}, this throws {@link StepFailed} instead, also in all later
   * runs. Several threads can run steps at the same time.
   *
   * @param name has up to 128 bytes. Each step and call of a job needs its own
   * @param type of the value, which passes through JSON of up to 256 KiB, also in the first run
   */
  public <T> T step(String name, Class<T> type, Callable<T> function) {
    return step(name, type, function, 0);
  }

  /**
   * Runs a step that fails for good after some attempts. A try that a crash or the time limit cuts
   * off counts, and the failure of another step does not. Each try costs one more write.
   *
   * @param attempts can only lower {@code maxAttempts} of the queue. 0 means that setting, and a
   *     queue without it retries the step forever
   */
  public <T> T step(String name, Class<T> type, Callable<T> function, int attempts) {
    return step(name, type, function, o -> o.attempts(attempts));
  }

  /** Runs a step whose value has a generic type. */
  public <T> T step(String name, TypeRef<T> type, Callable<T> function) {
    return step(name, type, function, 0);
  }

  /** Runs a step whose value has a generic type, and that fails for good after some attempts. */
  public <T> T step(String name, TypeRef<T> type, Callable<T> function, int attempts) {
    return step(name, type, function, o -> o.attempts(attempts));
  }

  /** Runs a step with options, such as a timeout. */
  public <T> T step(
      String name, Class<T> type, Callable<T> function, Consumer<StepOptions> options) {
    return new Step<T>(run.flow(), name, values(name, type), StepOptions.read(options))
        .run(function);
  }

  /** Runs a step with options whose value has a generic type. */
  public <T> T step(
      String name, TypeRef<T> type, Callable<T> function, Consumer<StepOptions> options) {
    return new Step<T>(run.flow(), name, values(name, type.type()), StepOptions.read(options))
        .run(function);
  }

  /** Runs a step without a value. */
  public void step(String name, Action function) {
    step(name, function, 0);
  }

  /** Runs a step without a value that fails for good after some attempts. */
  public void step(String name, Action function, int attempts) {
    step(name, function, o -> o.attempts(attempts));
  }

  /** Runs a step with options and without a value. */
  public void step(String name, Action function, Consumer<StepOptions> options) {
    step(
        name,
        Object.class,
        () -> {
          function.run();
          return null;
        },
        options);
  }

  /**
   * Continues the job after a delay, which is rounded up to whole seconds. It leaves the handler
   * with {@link RunEnded}, which frees the worker and uses no attempt. In the next run, it returns
   * at once. Waits can repeat a name, as in a loop. All waits and calls can throw {@link Stopped}.
   */
  public void wait(String name, Duration delay) {
    wait(name, delay, o -> {});
  }

  /** Continues the job after a delay, with options. */
  public void wait(String name, Duration delay, Consumer<WaitOptions> options) {
    Waits.sleep(run.flow(), name, delay, new WaitOptions(options).isStoppable);
  }

  /** Continues the job at a time. */
  public void wait(String name, Instant until) {
    wait(name, until, o -> {});
  }

  /** Continues the job at a time, with options. */
  public void wait(String name, Instant until, Consumer<WaitOptions> options) {
    wait(
        name,
        Duration.between(Instant.now().plusMillis(run.delivery.skippedMillis()), until),
        options);
  }

  /**
   * Returns the value of a {@linkplain JobHandle#signal signal}, or throws {@link SignalTimeout}.
   * Until then, it waits like {@link #wait(String, Duration)}. The nth wait with a name gets the
   * nth signal or timeout, so a late signal goes to the next one.
   *
   * @param type of the value. One that does not fit makes the job dead
   * @param timeout null means forever
   */
  public <T> T waitFor(String name, Class<T> type, Duration timeout) {
    return waitFor(name, type, timeout, o -> {});
  }

  /** Waits for a signal whose value has a generic type. */
  public <T> T waitFor(String name, TypeRef<T> type, Duration timeout) {
    return waitFor(name, type, timeout, o -> {});
  }

  /** Waits for a signal, with options. */
  public <T> T waitFor(
      String name, Class<T> type, Duration timeout, Consumer<WaitOptions> options) {
    return Waits.signal(
        run.flow(), name, values(name, type), timeout, new WaitOptions(options).isStoppable);
  }

  /** Waits for a signal whose value has a generic type, with options. */
  public <T> T waitFor(
      String name, TypeRef<T> type, Duration timeout, Consumer<WaitOptions> options) {
    return Waits.signal(
        run.flow(), name, values(name, type.type()), timeout, new WaitOptions(options).isStoppable);
  }

  /**
   * Like {@link #waitFor}, but returns the oldest signal with one of up to 16 names. The other
   * signals stay for later waits. A timeout or a stop has the first name.
   */
  public <T> Signal<T> waitAny(List<String> names, Class<T> type, Duration timeout) {
    return waitAny(names, type, timeout, o -> {});
  }

  /** Waits for one of several signals whose values have a generic type. */
  public <T> Signal<T> waitAny(List<String> names, TypeRef<T> type, Duration timeout) {
    return waitAny(names, type, timeout, o -> {});
  }

  /** Waits for one of several signals, with options. */
  public <T> Signal<T> waitAny(
      List<String> names, Class<T> type, Duration timeout, Consumer<WaitOptions> options) {
    return Waits.anySignal(
        run.flow(), names, values("waitAny", type), timeout, new WaitOptions(options).isStoppable);
  }

  /** Waits for one of several signals whose values have a generic type, with options. */
  public <T> Signal<T> waitAny(
      List<String> names, TypeRef<T> type, Duration timeout, Consumer<WaitOptions> options) {
    return Waits.anySignal(
        run.flow(),
        names,
        values("waitAny", type.type()),
        timeout,
        new WaitOptions(options).isStoppable);
  }

  /**
   * Sends a child job, and returns its result or throws {@link ChildFailed}. Until then, it waits
   * like {@link #wait(String, Duration)}. <b>A call has no timeout by default,</b> so give the
   * child's queue {@code maxAttempts}. A missing queue fails the attempt, and a missing permission
   * makes this job dead.
   */
  public <I, O> O call(String name, JobQueue<I, O> to, I data) {
    return call(name, to, data, o -> {});
  }

  /** Calls a child with any options except {@code key} and {@code ifExists}. */
  public <I, O> O call(String name, JobQueue<I, O> to, I data, Consumer<SendOptions> options) {
    return call(name, to, data, options, c -> {});
  }

  /** Calls a child with options for the child and for the call, such as a timeout. */
  public <I, O> O call(
      String name,
      JobQueue<I, O> to,
      I data,
      Consumer<SendOptions> options,
      Consumer<ChildCallOptions> callOptions) {
    Consumer<ChildCallOptions> single = callOptions.andThen(c -> c.isSingle = true);
    return callEach(name, to, List.of(new Message<>(data, options)), single).get(0).get();
  }

  /**
   * Calls up to 500 children, waits for all, and returns their results in order or throws the first
   * {@link ChildFailed}. Every run must give the same items in the same order. If they can change,
   * as the rows of a query can, save the list in a step.
   */
  public <I, O> List<O> callMany(String name, JobQueue<I, O> to, Collection<? extends I> items) {
    return callMany(name, to, items, c -> {});
  }

  /** Calls several children with options for the call, such as a timeout. */
  public <I, O> List<O> callMany(
      String name,
      JobQueue<I, O> to,
      Collection<? extends I> items,
      Consumer<ChildCallOptions> callOptions) {
    return callEach(name, to, Message.<I>all(items, o -> {}), callOptions).stream()
        .map(ChildResult::get)
        .toList();
  }

  /** Like {@link #callMany}, but each child has its own options, and failures are in the list. */
  public <I, O> List<ChildResult<O>> callEach(
      String name, JobQueue<I, O> to, Collection<Message<I>> children) {
    return callEach(name, to, children, c -> {});
  }

  /** Calls several children with options for each child and for the call. */
  public <I, O> List<ChildResult<O>> callEach(
      String name,
      JobQueue<I, O> to,
      Collection<Message<I>> children,
      Consumer<ChildCallOptions> callOptions) {
    return ChildCalls.call(run.flow(), name, to.ref, children, ChildCallOptions.read(callOptions));
  }

  /**
   * Begins the job again with a new payload and without its steps, so that a loop can go on
   * forever. The job keeps its ID, key, parent and unread signals, and its follow-up jobs are sent.
   * This leaves the handler like a wait, and can throw {@link Stopped}.
   *
   * @param data has the payload type of the job's queue. Otherwise the job is dead
   * @return never, but you can write {@code return job.restart(next)}
   */
  @SuppressWarnings({"TypeParameterUnusedInFormals", "DoNotCallSuggester"})
  public <T> T restart(Object data) {
    throw Waits.restart(run.flow(), data);
  }

  /**
   * Reports whether the job has a step, a finished wait, a call or a signal with a name. It keeps a
   * new step away from jobs that are already past its place. A step with attempts, onRollback or
   * commit counts as soon as it has begun.
   */
  public boolean has(String name) {
    return run.flow().has(name);
  }

  @Override
  public String toString() {
    return run.toString();
  }

  private <T> ValueFormat<T> values(String name, Type type) {
    try {
      return new ValueFormat<>("value", type, run.settings.codec);
    } catch (FastQueueException e) {
      throw run.flow().reject("\"" + name + "\" cannot begin: " + e.getMessage());
    }
  }
}
