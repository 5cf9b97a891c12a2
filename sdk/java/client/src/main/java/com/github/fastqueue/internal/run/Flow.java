package com.github.fastqueue.internal.run;

import static com.github.fastqueue.internal.Access.JOBS;

import com.github.fastqueue.FastQueueException;
import com.github.fastqueue.FlowFailure;
import com.github.fastqueue.GiveUp;
import com.github.fastqueue.JobCancelled;
import com.github.fastqueue.StepFailed;
import com.github.fastqueue.Stopped;
import com.github.fastqueue.internal.codec.UnsavedValue;
import com.github.fastqueue.internal.codec.ValueFormat;
import com.github.fastqueue.internal.http.OutgoingMessage;
import com.github.fastqueue.internal.util.Causes;
import com.github.fastqueue.internal.util.Errors;
import com.github.fastqueue.internal.util.Fields;
import com.github.fastqueue.internal.util.Log;
import com.github.fastqueue.internal.util.Text;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;

/**
 * The workflow state of one run of a job that uses steps, waits or calls: its step records
 * (entries), the rules between them, and how the run ends. {@link #lock} guards the fields, because
 * steps can run in several threads.
 */
public final class Flow {
  /** Ends a run with a return that uses no attempt, or with what replaces the handler's error. */
  public record End(Ending ending, Throwable error) {
    public static final End STOPPED = new End(Ending.UNUSED, null);
    public static final End ROLLBACK = new End(Ending.STOPPED, null);

    public static End of(Throwable error) {
      return new End(null, error);
    }

    /** Makes the job dead, because each run would make the same mistake. */
    public static End invalid(String reason) {
      return of(JOBS.fromLibrary(new GiveUp("invalid_step: " + reason)));
    }

    boolean isWait() {
      return ending != null && ending.waitName() != null;
    }

    /** A wait yields to a step that must run again, because it may wait for that step's effect. */
    int severity() {
      if (equals(ROLLBACK)) {
        return 3;
      }
      if (isWait()) {
        return -1;
      }
      return error == null || Causes.isSnooze(error)
          ? 0
          : Causes.decision(error) instanceof GiveUp ? 2 : 1;
    }
  }

  /** The step whose function runs in this thread. */
  static final ThreadLocal<Step<?>> INSIDE = new ThreadLocal<>();

  static final int MAX_NAME_BYTES = 128;

  private static final long BRANCH_PAUSE_MILLIS = 1000;
  private static final long SIBLINGS_MILLIS = 10_000;

  public final JobRun job;
  final int maxAttempts;
  final WaitRecords waits;
  public final ReplayGuard guard;
  public final RollbackRecords rollback = new RollbackRecords();
  final FailureSends failureSends = new FailureSends(this);
  final ReentrantLock lock = new ReentrantLock();

  /** The steps with onRollback whose outcomes the handler has asked for, and has not got. */
  final Set<Step<?>> unfinishedUndoable = ConcurrentHashMap.newKeySet();

  volatile boolean hasSaved;
  volatile boolean hasRunningStep; // for the loop, which must not wait for the lock

  /**
   * The latest step, wait or call has met another one. So it is also true at the end of each step
   * during which the handler has asked for something else.
   */
  public volatile boolean isParallel;

  /** A step has done what a replay would skip, so it must not be saved. */
  volatile boolean isSpoiled;

  /** The children or follow-up jobs with which the run has ended, for tests of handlers. */
  public volatile List<OutgoingMessage> called = List.of();

  /** The options of the call with which the run has ended, for tests of handlers. */
  public volatile RollbackOptions callOptions;

  /** What a wait or call has thrown to end the run, or null. */
  volatile Error waitExit;

  /** What a wait, call or restart has thrown for the job's stop, or null. */
  volatile Stopped stopped;

  /** The signal that a wait has returned after the run's latest step or call, or null. */
  volatile Fields lastSignal;

  private final int maxEntries;
  private final Map<String, Fields> counters = new HashMap<>(); // of tries, as they were delivered
  private final Condition stepEnded = lock.newCondition();
  private final List<Fields> entries;
  private final Map<String, Fields> named = new HashMap<>(); // the newest step or call, also void
  private final Map<String, List<Fields>> children = new HashMap<>();
  private final Set<String> names = new HashSet<>(); // of the entries that are not void
  private final Set<String> used = new HashSet<>(); // by the steps and calls of this run
  private final Set<Step<?>> running = new HashSet<>(); // until their saves have results
  private final Set<Step<?>> failing = new HashSet<>(); // those that have only to save a failure
  private final Set<Step<?>> suspended = new HashSet<>(); // while their threads run other steps
  private final Map<String, String> retryFrom = new HashMap<>(); // the first failure of each row
  private final Set<Thread> branches = ConcurrentHashMap.newKeySet(); // have asked for a step
  private int count; // towards maxEntries, with the running steps
  private Step<?> turn; // the failing step that saves now
  private String firstFailure; // of those that are being saved in a row
  private boolean isClosed;
  private boolean hasReturned;
  private boolean endsOnlyForReplay;
  private volatile End ended;
  private volatile End misfit; // for a signal that does not fit
  private volatile Map<String, Object> misfitFields;

  Flow(JobRun job, boolean isClosed, boolean hasReturned) {
    this.job = job;
    this.isClosed = isClosed;
    this.hasReturned = hasReturned;
    this.maxEntries = StepLimits.maxEntries(job);
    this.maxAttempts = job.host.maxAttempts();
    this.entries = job.message.list("Steps");
    this.waits = new WaitRecords(entries);
    this.guard = new ReplayGuard(this, job, entries);
    job.message.list("Tries").forEach(counter -> counters.put(counter.text("Name"), counter));
    ReplayGuard.countedTries(job).forEach(counter -> names.add(counter.text("Name")));
    entries.forEach(entry -> index(entry, entry.text("Kind"), entry.text("Name")));
  }

  private void index(Fields entry, String kind, String name) {
    count += kind.equals("signal") || kind.equals("stop") ? 0 : 1;
    if (kind.equals("step") || kind.equals("call")) {
      named.put(name, entry);
    }
    if (entry.has("Voided")) {
      return;
    }
    switch (kind) {
      case "child" -> children.computeIfAbsent(name, key -> new ArrayList<>()).add(entry);
      case "compensation" -> rollback.compensated.add(name);
      case "commit" -> rollback.commit = name;
      default -> {}
    }
    if (!kind.equals("child")) {
      names.add(name); // job.has must see each record that can hold the job
    }
  }

  <T> T locked(Supplier<T> action) {
    lock.lock();
    try {
      return action.get();
    } finally {
      lock.unlock();
    }
  }

  /**
   * Checks the rules. Returns the entry of a step or call that need not run again. Needs the lock.
   */
  Fields enter(String noun, String name) {
    boolean isRestart = noun.equals("restart");
    String what = label(noun, name);
    isParallel = !running.isEmpty() || ended != null || guard.isHolding();
    if (currentStep() != null) {
      isSpoiled = true;
      throw reject(
          what + " is inside a step, where a replay would skip it. Move it out of the step");
    }
    checkOpen(noun, name);
    branches.add(Thread.currentThread());
    guard.enter(noun, name);
    stepEnded.signalAll(); // another thread may wait for the replay to get here
    if (job.isInBatch) {
      throw reject(what + " cannot be used in a batch. Move it to a follow-up job");
    }
    if (!job.delivery.allowsSteps()) {
      throw awaitUpgrade();
    }
    checkName(what, name);
    try {
      job.host.beforeStep();
    } catch (RuntimeException e) {
      if (INSIDE.get() != null && !Step.isCaller()) {
        throw replay(); // the check may have seen the transaction of the suspended step
      }
      throw reject(what + " cannot begin: " + Causes.message(e));
    }
    if (noun.equals("wait") || isRestart) {
      return null;
    }
    Fields known = named.get(name);
    boolean isOtherKind =
        known != null
            && !known.text("Kind").equals(noun)
            && (!known.has("Voided") || noun.equals("step"));
    if (!used.add(name) || isOtherKind) {
      throw reject(
          "the job already has a step or a call with the name \""
              + name
              + "\". Give each one its own name");
    }
    if (known == null || known.has("Voided")) {
      return null;
    }
    logOrigin(noun, known);
    lastSignal = null;
    guard.pass(known);
    return known;
  }

  /** Logs that a step, wait or call takes a record that the handler of another queue has saved. */
  void logOrigin(String noun, Fields entry) {
    String origin = entry.optional("SavedIn").orElse(job.queue());
    if (!origin.equals(job.queue())) {
      String what = label(noun, entry.text("Name"));
      job.settings.once.warn(
          "origin",
          job.queue() + what,
          ("%s: %s takes a record that was saved in the queue %s."
                  + " If it should run here, give it another name")
              .formatted(job, what, origin));
    }
  }

  static String label(String noun, String name) {
    return noun.equals("restart")
        ? "job.restart"
        : noun + " \"" + Text.cut(String.valueOf(name), 200) + "\"";
  }

  /** Leaves the handler if nothing can begin any more. Needs the lock, like the next two. */
  void checkOpen(String noun, String name) {
    if (!isOpen()) {
      if (ended == null && hasReturned) {
        Log.error(
            "%s: %s does not begin, because the handler has returned. Wait for all steps"
                .formatted(job, label(noun, name)));
      }
      throw leave(null);
    }
  }

  /** Reports whether this run has got to a step or call. */
  boolean hasEntered(String name) {
    return used.contains(name);
  }

  /** Reports whether steps can still begin. Needs the lock. */
  boolean isOpen() {
    return ended == null && !isClosed;
  }

  /**
   * Lets other threads have the lock until something is true, or for a time. Returns false if the
   * thread is interrupted, and keeps that status.
   */
  boolean awaitUntil(BooleanSupplier isDone, long millis) {
    // Unlike a wait with a timeout, an untimed one lets a ForkJoin pool add a thread.
    var isLate = new AtomicBoolean();
    CompletableFuture.delayedExecutor(millis, TimeUnit.MILLISECONDS, Runnable::run)
        .execute(() -> {
          isLate.set(true);
          wakeWaiters();
        });
    try {
      while (!isDone.getAsBoolean() && !isLate.get()) {
        stepEnded.await();
      }
      return true;
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return false;
    }
  }

  private void wakeWaiters() {
    locked(() -> {
      stepEnded.signalAll();
      return null;
    });
  }

  boolean hasTries(String name) {
    return counters.containsKey(name);
  }

  /** Returns the entry of a call, also a void one, or null. */
  Fields recordedCall(String name) {
    Fields known = named.get(name);
    return known != null && known.text("Kind").equals("call") ? known : null;
  }

  StepTries tries(String name, int attempts) {
    return new StepTries(job, name, attempts, counters.get(name));
  }

  void checkName(String what, String name) {
    if (name == null || Text.size(name) < 1 || Text.size(name) > MAX_NAME_BYTES) {
      throw reject("the name of " + what + " must have 1 to " + MAX_NAME_BYTES + " bytes of UTF-8");
    }
  }

  void checkTimeout(String noun, String name, Duration timeout) {
    if (timeout != null && timeout.compareTo(Duration.ZERO) <= 0) {
      throw reject(
          "the timeout of %s \"%s\" must be above 0, but is %s".formatted(noun, name, timeout));
    }
  }

  /** Returns the step of this run whose function has called the current code, or null. */
  Step<?> currentStep() {
    Step<?> step = INSIDE.get();
    return locked(() -> running.contains(step)) && Step.isCaller() ? step : null;
  }

  /** Returns where a job.send of the current code belongs. */
  FollowUps currentSends() {
    Step<?> step = currentStep();
    if (step != null) {
      return step.sends;
    }
    boolean isBranch =
        job.cancellation.hasCurrentThread() || branches.contains(Thread.currentThread());
    if (hasRunningStep && !isBranch) {
      isSpoiled = true;
      throw reject(
          "job.send is called in another thread while a step runs, so a replay would skip it."
              + " Call it in the step's own thread, or after the step");
    }
    return job.followUps;
  }

  /** Failures would use up the attempts before the level rises. */
  private Error awaitUpgrade() {
    Log.warn(
        job
            + " is delayed for a minute, because the cluster is too old for its steps."
            + " Finish the upgrade of the cluster, and wait until its level has risen.");
    return leave(new End(Ending.returned(Map.of("DelaySeconds", 60)), null));
  }

  /** Needs the lock, like the next three methods. */
  void checkRoom(String noun, String name, int more) {
    if (!hasRoom(more)) {
      throw reject(StepLimits.tooManyEntries(job, noun, name, count + more));
    }
  }

  boolean hasRoom(int more) {
    return more == 0 || count + more <= maxEntries;
  }

  void add(Step<?> step, int records) {
    running.add(step);
    hasRunningStep = true;
    count += records;
  }

  List<Fields> children(String name) {
    return children.getOrDefault(name, List.of());
  }

  public boolean has(String name) {
    return locked(() -> names.contains(name));
  }

  /** Reports whether one step runs, and has not failed. */
  public boolean hasLoneStep() {
    return locked(() -> running.size() == 1 && failing.isEmpty());
  }

  <T> T decode(Fields entry, ValueFormat<T> format) {
    try {
      String text = entry.text("Value");
      String name = entry.text("Name");
      return switch (entry.text("Kind")) {
        case "step" -> UnsavedValue.decode("The value of " + label("step", name), text, format);
        case "child" -> UnsavedValue.decode("A result of " + label("call", name), text, format);
        default -> format.decodeStored(text);
      };
    } catch (FastQueueException e) {
      String kind = entry.text("Kind");
      boolean isDropped = kind.equals("signal") && misfit == null && !wasFurther();
      String problem = kind + " \"" + entry.text("Name") + "\" cannot be read. " + e.getMessage();
      String advice =
          "\nA retry keeps this signal, unless a newer one corrects it."
              + " To drop it, retry with --redo and its name.";
      End end = End.invalid(isDropped ? problem + advice : problem);
      if (isDropped) {
        misfitFields =
            Map.of("FailedStep", entry.text("Name"), "FailedSignal", entries.indexOf(entry) + 1);
        misfit = end;
      }
      throw leave(end);
    }
  }

  /** Reports whether this run is past all that the job did before a record. Needs the lock. */
  boolean hasReached(Fields record) {
    List<Fields> older = entries.subList(0, entries.indexOf(record));
    return running.isEmpty()
        && waits.unreadEnds().stream().noneMatch(older::contains)
        && older.stream().filter(Flow::isSavedWork).allMatch(e -> used.contains(e.text("Name")));
  }

  private static boolean isSavedWork(Fields entry) {
    return Set.of("step", "call").contains(entry.text("Kind")) && !entry.has("Voided");
  }

  /** Reports whether an earlier run got past this place. A second wait could then undo its work. */
  private boolean wasFurther() {
    return locked(() ->
        named.entrySet().stream()
            .anyMatch(one -> !used.contains(one.getKey()) && !one.getValue().has("Voided")));
  }

  /**
   * Returns the fields with which a retry of the dead job drops the signal that caused an error.
   */
  Map<String, Object> voidedByRetry(Throwable error) {
    return misfit != null && misfit.error().equals(error) ? misfitFields : Map.of();
  }

  /** The first end holds, unless a later one is more severe. */
  public void end(End end) {
    locked(() -> {
      if (!hasFirmEnd() || end.severity() > ended.severity()) {
        ended = end;
      }
      endsOnlyForReplay = false;
      return null;
    });
  }

  /**
   * Ends the run, so that a suspended step can finish. Running steps still save their failures, and
   * any other end replaces this one, because the next run could otherwise be the same. Needs the
   * lock.
   */
  private Error replay() {
    if (ended == null) {
      ended = End.STOPPED;
      endsOnlyForReplay = true;
    }
    return leave(null);
  }

  /** Reports whether something other than {@link #replay} has ended the run. */
  boolean hasFirmEnd() {
    return locked(() -> ended != null && !endsOnlyForReplay);
  }

  /** Returns what leaves the handler. */
  public Error leave(End end) {
    if (end != null) {
      end(end);
    }
    return ended != null && ended.error() instanceof JobCancelled told
        ? JOBS.newJobCancelled(told.getMessage())
        : JOBS.newRunEnded();
  }

  public Error reject(String reason) {
    return leave(End.invalid(reason));
  }

  End ended() {
    return ended;
  }

  boolean rollsBack() {
    return End.ROLLBACK.equals(ended);
  }

  boolean restarts() {
    End end = ended;
    return end != null && end.isWait() && end.ending().isRestart();
  }

  public boolean hasEnded() {
    return ended != null;
  }

  /** Returns how the steps have ended the run, or throws their error. Null: they have not. */
  Ending ending() throws Exception {
    End end = ended;
    if (end != null && end.error() instanceof Exception error) {
      throw error;
    }
    if (end != null && end.error() != null) {
      throw Errors.unchecked(end.error());
    }
    return endingOf(end);
  }

  /** Returns the ending that also holds if the handler hangs, or null. */
  public Ending decided() {
    End end = ended;
    if (end != null && end.error() instanceof GiveUp) {
      return Ending.technicalDeath(FailureReason.describe(end.error()))
          .with(voidedByRetry(end.error()));
    }
    boolean hasHungStep = end != null && end.isWait() && hasRunningStep;
    return hasHungStep ? null : endingOf(end);
  }

  private Ending endingOf(End end) {
    if (end == null) {
      return null;
    }
    Ending ending = end.ending();
    if (end.isWait() && lastSignal != null) {
      ending = ending.withWaitField("Read", entries.indexOf(lastSignal) + 1);
    }
    if (end.isWait() && isParallel && callOptions != null) {
      ending = ending.withWaitField("Parallel", true);
    }
    return end.isWait() && job.hasProgress ? ending.withProgress(job) : ending;
  }

  /** Records the end of a step, whose name is null unless it was saved. */
  void remove(Step<?> step, String saved, boolean isFailure) {
    lock.lock();
    try {
      if (saved != null) {
        hasSaved = true;
        lastSignal = null;
        names.add(saved);
        firstFailure = isFailure ? Objects.requireNonNullElse(firstFailure, saved) : null;
        retryFrom.put(saved, Objects.requireNonNullElse(firstFailure, saved));
      }
      running.remove(step);
      failing.remove(step);
      if (running.isEmpty()) {
        hasRunningStep = false;
        firstFailure = null;
      }
      stepEnded.signalAll();
    } finally {
      lock.unlock();
    }
  }

  /** Takes the turn to save a failure, unless other steps run or the run has ended. */
  boolean tryTurn(Step<?> failed) {
    return locked(() -> running.size() == 1 && !hasFirmEnd() && !awaitTurn(failed));
  }

  /** Waits until all other steps have ended or failed, too. Reports whether it had to wait. */
  boolean awaitTurn(Step<?> failed) {
    return locked(() -> {
      failing.add(failed);
      stepEnded.signalAll();
      boolean hadTo = false;
      while (hasBusyStep(failed) || running.contains(turn)) {
        hadTo = true;
        stepEnded.awaitUninterruptibly();
      }
      turn = failed;
      return hadTo;
    });
  }

  /** Notes that the thread of a step has begun or ended another step. */
  void setSuspended(Step<?> step, boolean isSuspended) {
    locked(() -> {
      stepEnded.signalAll();
      return isSuspended ? suspended.add(step) : suspended.remove(step);
    });
  }

  /** A step that has suspended another one cannot wait for suspended steps without a deadlock. */
  private boolean hasBusyStep(Step<?> waiter) {
    return running.stream()
        .filter(step -> !failing.contains(step))
        .anyMatch(step -> !waiter.suspendsAnother() || !suspended.contains(step));
  }

  /**
   * Waits until a failure or a stop can be thrown. Reports whether the steps have ended the run.
   * Code that has suspended a step cannot wait, so the next run throws instead.
   */
  boolean awaitOthers() {
    return locked(() -> {
      if (INSIDE.get() != null && !running.isEmpty()) {
        throw replay();
      }
      return awaitSteps();
    });
  }

  /** Waits until no step runs. Reports whether the steps have ended the run. */
  boolean awaitSteps() {
    return locked(() -> {
      while (!running.isEmpty()) {
        stepEnded.awaitUninterruptibly();
      }
      return ended != null;
    });
  }

  /**
   * Lets the threads whose steps still run when the handler returns go on to their next steps. The
   * thread of a pool does not end with its task, so a second without a step counts as its end.
   */
  void awaitBranches() {
    lock.lock();
    try {
      boolean goesOn = !running.isEmpty();
      while (goesOn && !awaitSteps()) {
        int seen = used.size();
        awaitUntil(() -> used.size() > seen || ended != null, BRANCH_PAUSE_MILLIS);
        goesOn = used.size() > seen;
      }
    } finally {
      lock.unlock();
    }
  }

  /**
   * Lets running steps finish before a wait leaves its thread, because an executor cancels the
   * other tasks when one throws. The time is limited, because a step may be waiting for this
   * thread. Needs the lock.
   */
  void awaitSiblings() {
    if (INSIDE.get() == null && !running.isEmpty()) {
      awaitUntil(running::isEmpty, SIBLINGS_MILLIS);
    }
  }

  /**
   * Keeps a commit from beginning while a step with onRollback runs. Throws the failure of such a
   * step, unless the handler had already got it. Needs the lock.
   */
  void awaitUndoable(String noun, String name) {
    var awaited = new HashSet<>(unfinishedUndoable);
    while (running.stream().anyMatch(unfinishedUndoable::contains)) {
      if (INSIDE.get() != null) {
        throw replay(); // this thread may have suspended that step
      }
      awaited.addAll(unfinishedUndoable);
      stepEnded.awaitUninterruptibly();
    }
    checkOpen(noun, name);
    for (Step<?> step : awaited) {
      if (step.hasFailed()) {
        used.remove(name); // the handler may try the commit again after a fallback
        throw step.awaitFailure();
      }
    }
  }

  /** Lets no more steps begin, and waits for the running ones. */
  boolean close(boolean hasReturned) {
    return locked(() -> {
      isClosed = true;
      this.hasReturned = hasReturned;
      return awaitSteps();
    });
  }

  /**
   * Returns the name of the entry whose failure is the handler's error or its cause, or null. Of
   * steps that have failed together, it names the first, because a retry begins there.
   */
  String uncaught(Throwable error) {
    FlowFailure failure = uncaughtFailure(error);
    if (failure instanceof StepFailed) {
      return locked(() -> retryFrom.getOrDefault(failure.name(), failure.name()));
    }
    return failure == null ? null : failure.name();
  }

  /** Returns the failure of an entry that is the handler's error or its cause, or null. */
  FlowFailure uncaughtFailure(Throwable error) {
    return locked(() -> {
      for (Throwable one : ended == null ? Causes.chain(error) : List.<Throwable>of()) {
        if (one instanceof FlowFailure failure && names.contains(failure.name())) {
          return failure;
        }
      }
      return null;
    });
  }
}
