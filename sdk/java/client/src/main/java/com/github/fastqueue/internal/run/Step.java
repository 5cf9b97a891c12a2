package com.github.fastqueue.internal.run;

import static com.github.fastqueue.internal.Access.JOBS;

import com.github.fastqueue.FastQueueException;
import com.github.fastqueue.GiveUp;
import com.github.fastqueue.RunEnded;
import com.github.fastqueue.StepFailed;
import com.github.fastqueue.StepOptions;
import com.github.fastqueue.Tracer;
import com.github.fastqueue.internal.codec.UnsavedValue;
import com.github.fastqueue.internal.codec.ValueFormat;
import com.github.fastqueue.internal.util.Causes;
import com.github.fastqueue.internal.util.Fields;
import com.github.fastqueue.internal.util.Log;
import com.github.fastqueue.internal.util.Text;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.concurrent.ForkJoinPool;

/**
 * Finds the saved value of a step, or runs its function and has the host save the outcome. A last
 * failure is thrown only when no other step runs, so nothing overtakes a compensation.
 */
public final class Step<T> {
  /** What the handler has set in {@link StepOptions}. */
  public record Options(int attempts, Duration timeout, RollbackOptions rollback) {}

  final String name;
  final FollowUps sends = new FollowUps();

  private final Flow flow;
  private final JobRun job;
  private final ValueFormat<T> format;
  private final int attempts;
  private final Duration timeout;
  private final RollbackOptions rollback;
  private final StepTimer timer;
  private final StepTries tries;
  private final Map<String, Object> replayTime;
  private final Map<String, Object> fields = new LinkedHashMap<>();
  private Throwable lastFailure;

  /** The step of any job that waits in this thread until this step has ended, or null. */
  private final Step<?> below = Flow.INSIDE.get();

  public Step(Flow flow, String name, ValueFormat<T> format, Options options) {
    this.flow = flow;
    this.job = flow.job;
    this.name = name;
    this.format = format;
    this.attempts = options.attempts();
    this.timeout = options.timeout();
    this.rollback = flow.rollback.declare(name, options.rollback());
    this.timer = new StepTimer(job, name);
    this.tries = flow.tries(name, attempts);
    this.replayTime = flow.guard.replayTime();
  }

  /**
   * Reports whether the function of this thread's step has called the current code. That is not so
   * if the function waits for a ForkJoin task, and the pool has given its thread another task.
   */
  static boolean isCaller() {
    return StackWalker.getInstance()
        .walk(
            frames -> frames.takeWhile(frame -> !isCallFrame(frame)).noneMatch(Step::isPoolFrame));
  }

  /**
   * Returns the text of the timeout that the job's step around the current code has reached, or
   * null.
   */
  public static String reachedTimeout(JobRun job) {
    Step<?> step = Flow.INSIDE.get();
    String cause = step != null && step.job == job ? step.timer.cause() : null;
    return cause != null && isCaller() ? cause : null;
  }

  private static boolean isCallFrame(StackWalker.StackFrame frame) {
    return frame.getClassName().equals(Step.class.getName())
        && frame.getMethodName().equals("call");
  }

  private static boolean isPoolFrame(StackWalker.StackFrame frame) {
    return frame.getClassName().startsWith(ForkJoinPool.class.getName());
  }

  /** Reports whether a step of any job waits in this thread until this step has ended. */
  boolean suspendsAnother() {
    return below != null;
  }

  public T run(Callable<T> function) {
    if (below != null) {
      below.flow.setSuspended(below, true);
      below.timer.suspend();
    }
    try {
      return valueOf(function);
    } finally {
      flow.unfinishedUndoable.remove(this);
      if (below != null) {
        below.flow.setSuspended(below, false);
        below.timer.resume();
      }
    }
  }

  private T valueOf(Callable<T> function) {
    Fields entry = flow.locked(this::enter);
    if (entry == null) {
      Flow.End end = null;
      boolean isSaved = false;
      try {
        end = runAndSave(function);
        isSaved = end == null;
      } catch (RuntimeException | Error e) { // such as no memory for the value
        end = Flow.End.of(e);
      } finally {
        if (end != null) {
          flow.end(end);
        }
        if (lastFailure != null && flow.restarts()) { // that would erase the failure
          flow.end(Flow.End.of(insteadOfRestart()));
        }
        flow.remove(this, isSaved ? name : null, hasFailed());
      }
      if (!isSaved || flow.rollsBack()) {
        throw flow.leave(null);
      }
      fields.put("Kind", "step");
      entry = Fields.of(fields);
    }
    if (entry.optional("Error").isEmpty()) {
      return flow.decode(entry, format);
    }
    throw awaitFailure();
  }

  /** Call it after the step has ended, like the next method. */
  boolean hasFailed() {
    return fields.containsKey("Error");
  }

  StepFailed awaitFailure() {
    if (flow.awaitOthers()) {
      throw flow.leave(null);
    }
    var failure = JOBS.newStepFailed(name, (String) fields.get("Error"));
    JOBS.setTechnical(failure, Objects.equals(fields.get("Technical"), true));
    return flow.failureSends.raise(name, failure);
  }

  /** The next run gets a new failure. An older one is a GiveUp, or the runs might never end. */
  private Throwable insteadOfRestart() {
    String reason = "step \"" + name + "\" has failed beside job.restart: " + fields.get("Error");
    return Causes.decision(lastFailure) instanceof GiveUp
        ? JOBS.fromLibrary(new GiveUp(reason))
        : lastFailure;
  }

  private Fields enter() {
    Fields saved = flow.enter("step", name);
    if (saved == null) {
      if (tries.wasCancelled()) { // the handler will probably go on to its saved fallback again
        flow.guard.hold("step", name, false);
      }
      flow.guard.checkWork("step", name);
      if (attempts < 0) {
        throw flow.reject(
            "attempts of step \"" + name + "\" must not be negative, but is " + attempts);
      }
      flow.checkTimeout("step", name, timeout);
      rollback.prepare(flow, "step", name);
      int records = 1 + flow.rollback.missing(name, rollback);
      flow.checkRoom("step", name, records);
      flow.add(this, records);
    } else if (saved.optional("Error").isPresent()) {
      fields.putAll(Map.of("Error", saved.text("Error"), "Technical", saved.flag("Technical")));
    }
    if (rollback.onRollback != null) {
      flow.unfinishedUndoable.add(this);
    }
    return saved;
  }

  /** Returns null if the step is saved. */
  private Flow.End runAndSave(Callable<T> function) {
    job.host.reached(job, name);
    Flow.End end = interruption();
    if (end != null) {
      return end;
    }
    fields.put("Name", name);
    fields.putAll(replayTime);
    String earlier = tries.earlierFailure();
    if (earlier != null) {
      return saveFailure(JOBS.fromLibrary(new GiveUp(earlier)), !tries.hasKeptDecision());
    }
    // A try keeps the retry of a dead letter in its queue.
    end = tries.needsCounter() || rollback.isUsed() || job.diedIn().isPresent() ? countTry() : null;
    if (end != null) {
      return end;
    }
    Object value;
    try {
      value = call(function);
    } catch (Throwable error) {
      job.host.pauseFor(Map.of(job, error));
      return flow.isSpoiled ? flow.ended() : fail(timer.explain(error));
    }
    return flow.isSpoiled ? flow.ended() : succeed(value);
  }

  /** Returns why no step may begin now, or null. */
  private Flow.End interruption() {
    if (flow.rollsBack()) {
      return Flow.End.ROLLBACK;
    }
    if (job.cancellation.cause() != null) {
      return Flow.End.of(JOBS.newJobCancelled(job.cancellation.cause()));
    }
    return job.host.isStopping(job) ? Flow.End.STOPPED : null;
  }

  /** Returns null if the try is counted, and can still begin after that write. */
  private Flow.End countTry() {
    Flow.End end = tries.begin(rollback, replayTime);
    if (end == null) {
      flow.rollback.add(name, rollback);
      end = interruption();
    }
    return end == null ? null : withoutTry(end);
  }

  /** Ends the run, and takes back the try of this step. */
  private Flow.End withoutTry(Flow.End end) {
    flow.end(end);
    return Objects.requireNonNullElse(tries.takeBack(), end);
  }

  private Object call(Callable<T> function) throws Exception {
    Tracer.Span span = job.settings.tracing.step(job.view, name);
    Throwable failure = null;
    Flow.INSIDE.set(this);
    job.cancellation.enter();
    try {
      if (timeout != null) {
        timer.start(timeout);
      }
      Callable<Object> timed =
          () -> {
            T value = function.call();
            timer.stop(); // a late value is a success, also for the middleware
            return value;
          };
      Object value = job.host.callStep(job, sends.repeatable(timed));
      job.cancellation.checkReturn();
      return value;
    } catch (Throwable error) {
      failure = job.isInterrupted ? null : error;
      throw error;
    } finally {
      timer.stop();
      job.cancellation.leave();
      Flow.INSIDE.set(below);
      span.end(failure);
    }
  }

  private Flow.End succeed(Object value) {
    String problem = UnfinishedValues.problem(value);
    if (problem != null) {
      return Flow.End.invalid("step \"" + name + "\"" + problem);
    }
    if (value != null) {
      String text;
      try {
        text = encode(value);
      } catch (FastQueueException e) {
        return Flow.End.invalid("step \"" + name + "\" cannot be saved: " + e.getMessage());
      }
      if (Text.size(text) > Ending.MAX_VALUE_BYTES) {
        return Flow.End.invalid(
            "the value of step \""
                + name
                + "\" has "
                + Text.size(text)
                + " bytes, and the limit is "
                + Ending.MAX_VALUE_BYTES
                + ". Store it elsewhere, and return its address");
      }
      fields.put("Value", text);
    }
    if (flow.isParallel) {
      fields.put("Parallel", true);
    }
    return job.host.save(job, fields, sends.list(), false);
  }

  /** A retry would repeat the step's effect, so an untyped value that JSON changes is left out. */
  private String encode(Object value) {
    try {
      return format.encodeExactly(value);
    } catch (FastQueueException e) {
      if (format.type() != Object.class) {
        throw e;
      }
      return UnsavedValue.marker(value.getClass().getName());
    }
  }

  /** After the time limit, no step could undo anything, so that is no saved failure. */
  private Flow.End fail(Throwable error) {
    List<Throwable> chain = Causes.chain(error);
    if (chain.contains(flow.waitExit)) { // the function has joined another thread
      return Flow.End.invalid(
          "a wait or call is inside step \""
              + name
              + "\", where a replay would skip it. Move it out of the step");
    }
    GiveUp death = Causes.deathInTransaction(error);
    if (death != null) {
      return withoutTry(Flow.End.of(death));
    }
    if (Causes.isSnooze(error)) {
      return withoutTry(Flow.End.of(error));
    }
    if (flow.hasFirmEnd() && chain.stream().anyMatch(RunEnded.class::isInstance)) {
      return withoutTry(flow.ended()); // the function has joined an unfinished step
    }
    if (Causes.decision(error) instanceof GiveUp) {
      return saveFailure(error);
    }
    if (job.cancellation.cause() != null) {
      return Flow.End.of(error);
    }
    boolean isInterrupted =
        Thread.currentThread().isInterrupted()
            || chain.stream().anyMatch(InterruptedException.class::isInstance);
    if (isInterrupted && !(error instanceof StepTimer.Expired)) {
      return cancelledByHandler(error);
    }
    return tries.isLast() ? saveFailure(error) : Flow.End.of(error);
  }

  /**
   * A handler often cancels its steps because one has failed, which must not use their tries. If
   * the interrupt itself fails the attempt, as with a timeout, the job's attempts end the step.
   */
  private Flow.End cancelledByHandler(Throwable error) {
    if (flow.hasFirmEnd()) {
      return withoutTry(flow.ended());
    }
    boolean isLast = job.lastAttempt() || (attempts > 0 && job.attempt() >= attempts);
    if (isLast) {
      return saveFailure(error);
    }
    Flow.End end = withoutTry(Flow.End.of(error));
    return Objects.requireNonNullElse(tries.recordCancel(), end);
  }

  private Flow.End saveFailure(Throwable error) {
    return saveFailure(error, error instanceof StepTimer.Expired || !JOBS.isFromUser(error));
  }

  private Flow.End saveFailure(Throwable error, boolean isTechnical) {
    if (isTechnical) {
      fields.put("Technical", true);
    }
    String reason = FailureReason.shortened(FailureReason.describe(error));
    fields.put("Error", reason);
    lastFailure = error;
    if (rollback.commits || name.equals(flow.rollback.commit)) {
      return failCommit(error, reason);
    }
    boolean mayBeFromStop = Causes.decision(error) == null;
    boolean mustWait = !flow.tryTurn(this);
    Log.error(job + ": step " + name + " has failed its last attempt", error);
    Flow.End end =
        mustWait
            ? keepAndSave(reason, mayBeFromStop)
            : job.host.save(job, fields, List.of(), mayBeFromStop);
    return Flow.End.STOPPED.equals(end) ? withoutTry(end) : end;
  }

  /** Only the user's GiveUp says that a commit has had no effect. No handler may catch the rest. */
  private Flow.End failCommit(Throwable error, String reason) {
    Log.error(job + ": step " + name + " has failed its last attempt", error);
    if (!hasHadNoEffect(error)) {
      return Flow.End.of(JOBS.fromLibrary(new GiveUp(reason)));
    }
    Flow.End end = awaitTurn();
    if (end != null) {
      return withoutTry(end); // a try without an effect is safe to repeat
    }
    fields.put("NoEffect", true);
    end = job.host.save(job, fields, List.of(), false);
    if (end == null) {
      flow.rollback.commit = null;
    }
    return end;
  }

  /** The request of a function that was cut off, or that has a second error, may still arrive. */
  private boolean hasHadNoEffect(Throwable error) {
    boolean wasCutOff = error instanceof StepTimer.Expired || job.cancellation.cause() != null;
    if (wasCutOff || !JOBS.isFromUser(error)) {
      return false;
    }
    List<Throwable> chain = Causes.chain(error);
    List<Throwable> upToGiveUp = chain.subList(0, chain.indexOf(Causes.decision(error)) + 1);
    return upToGiveUp.stream().allMatch(one -> one.getSuppressed().length == 0);
  }

  private Flow.End keepAndSave(String reason, boolean mayBeFromStop) {
    Flow.End end = tries.keepFailure(reason, fields.containsKey("Technical"), mayBeFromStop);
    if (end == null) {
      end = awaitTurn();
    }
    return end == null ? job.host.save(job, fields, List.of(), false) : end;
  }

  /** Waits for the other steps. Returns null if this step can then save its failure. */
  private Flow.End awaitTurn() {
    flow.awaitTurn(this);
    return flow.hasFirmEnd() ? flow.ended() : null;
  }
}
