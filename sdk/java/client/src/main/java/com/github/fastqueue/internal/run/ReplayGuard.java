package com.github.fastqueue.internal.run;

import com.github.fastqueue.RetryAfter;
import com.github.fastqueue.internal.util.Causes;
import com.github.fastqueue.internal.util.Clock;
import com.github.fastqueue.internal.util.Fields;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CancellationException;
import java.util.function.BooleanSupplier;
import java.util.function.Predicate;

/**
 * Holds a job whose handler no longer matches its records.
 *
 * <p>After a deploy has renamed "charge" to "pay", a replay would take the step for new, and charge
 * again. But unchanged code passes the job's newest record before it gets to anything new. So if
 * something new comes first, the attempt fails, and the job continues once the code is corrected.
 *
 * <p>The newest record says nothing about other branches, so a missing record with the mark
 * Parallel holds a new step, too. But unchanged code can skip such a record. A renamed step takes
 * the place of its record, so that record holds only what comes before the handler has got a newer
 * one.
 *
 * <p>A step with a counted try must be asked for like the newest record. A signal that the job has
 * just read holds only a new wait for a signal, because correct code can skip a wait that it no
 * longer needs.
 *
 * <p>Another thread may still be on its way to that record, so something new is first held. If the
 * handler once needed 3 seconds to get to the record, the hold lasts until second 2 + 2 * 3 of the
 * run. It also lasts while the replay advances, with pauses of up to 2 seconds for each attempt.
 */
public final class ReplayGuard {
  /** Fails the attempt. Its message is the whole reason. */
  public static final class CodeChanged extends RuntimeException {
    private CodeChanged(String problem, String which, Fields record) {
      super(
          "code_changed: %s, but the replay has not reached %s, %s \"%s\". %s"
              .formatted(
                  problem,
                  which,
                  record.optional("Kind").orElse("step"),
                  record.text("Name"),
                  REMEDIES));
    }
  }

  private static final String REMEDIES =
      "A renamed step must keep its old name where job.has finds that name. Leave a stub only for"
          + " a step that you have removed. Guard a new step so that older jobs skip it. In a loop,"
          + " sort the items, and save the condition in a step. Take a lock inside a step, and not"
          + " around it.";

  /** Sleeps and signals prove no place in the code, and children belong to a call. */
  private static final Set<String> LANDMARKS =
      Set.of("step", "call", "compensation", "commit", "timeout", "stop");

  public static final Set<String> WORK = Set.of("step", "call", "compensation", "commit");
  private static final double CATCH_UP_SECONDS = 2;
  private static final double MAX_CATCH_UP_SECONDS = 60;
  private static final long MIN_REPLAY_MILLIS = 1000;
  private static final long POLL_MILLIS = 100;

  private final Flow flow;
  private final JobRun job;
  private final List<Fields> entries;
  private final Fields newest; // null if there is nothing to reach
  private final Fields awaited; // the signal that a replay must read again, or null
  private final List<Fields> tried =
      new ArrayList<>(); // the tries of steps that nobody has asked for
  private final TreeMap<Integer, Fields> parallel = new TreeMap<>(); // unreached, by position
  private final List<Integer> passedBeforeHolds = new ArrayList<>(); // in rising order
  private int passed; // the handler has got a record that is no older than this many
  private long pauseMillis = 100; // what the run has left for threads that are a moment late
  private boolean hasEnteredRedone;
  private boolean holdsSignalWait;
  private volatile boolean isLive; // its output counts from now on
  private double advancedAt; // when the replay has last passed a record, or begun a hold
  private String firstHeld; // the label of the first new thing that came early, or null

  ReplayGuard(Flow flow, JobRun job, List<Fields> entries) {
    this.flow = flow;
    this.job = job;
    this.entries = entries;
    this.newest = job.diedIn().isEmpty() ? newestLandmark(entries, job.queue()) : null;
    this.awaited =
        entries.stream()
            .filter(
                one -> one.flag("Awaited") && job.diedIn().isEmpty() && isValidIn(job.queue(), one))
            .findFirst()
            .orElse(null);
    if (job.diedIn().isEmpty() && !endsInFailure()) {
      tried.addAll(countedTries(job));
    }
    for (int position = 0; position < entries.size(); position++) {
      Fields one = entries.get(position);
      if (newest != null && one.flag("Parallel") && isValidIn(job.queue(), one)) {
        parallel.put(position, one);
      }
    }
  }

  /** Returns the tries of the steps that have begun, and that the handler has not cancelled. */
  static List<Fields> countedTries(JobRun job) {
    return job.message.list("Tries").stream()
        .filter(one -> one.count("Count") > 0 && !one.flag("Cancelled"))
        .toList();
  }

  /** After a failure, the handler may rightly leave a step of another branch unfinished. */
  private boolean endsInFailure() {
    if (newest != null && newest.text("Kind").equals("call")) {
      return entries.stream()
          .anyMatch(one -> one.has("Error") && one.text("Name").equals(newest.text("Name")));
    }
    return newest != null && (newest.has("Error") || !WORK.contains(newest.text("Kind")));
  }

  /**
   * Learns that the handler asks for a step, wait or call. After a redo, the job may rightly take
   * another path than that to its newest record. Needs the lock.
   */
  void enter(String noun, String name) {
    if (isBehind(true)) {
      hasEnteredRedone |= isRedone(name);
      tried.removeIf(one -> noun.equals("step") && one.text("Name").equals(name));
      parallel
          .values()
          .removeIf(
              one -> hasEnteredRedone || (WORK.contains(noun) && one.text("Name").equals(name)));
      if (entries.stream().anyMatch(one -> one.text("Name").equals(name))) {
        advancedAt = Clock.now();
      }
    }
    boolean isAtNewest = !isBehind() || (newest != null && newest.text("Name").equals(name));
    if (hasNewest() && isAtNewest && parallel.isEmpty() && !isBeforeSignal()) {
      job.host.reachedNewest(job);
    }
  }

  /** Learns that the handler gets a record. Needs the lock, and may release it for a moment. */
  void pass(Fields record) {
    if (parallel.isEmpty() && !record.equals(awaited)) {
      return;
    }
    int count = Math.max(record.count("RepeatedAfter"), entries.indexOf(record) + 1);
    BooleanSupplier isInTurn = () -> parallel.subMap(Math.min(passed, count), count).isEmpty();
    if (pauseMillis > 0 && !isInTurn.getAsBoolean()) {
      double deadline = Clock.now() + pauseMillis / 1000.0;
      flow.awaitUntil(isInTurn, pauseMillis);
      pauseMillis = Math.min(pauseMillis, Math.round(1000 * (deadline - Clock.now())));
    }
    passed = Math.max(passed, count);
    if (!isBehind(true)) {
      job.host.reachedNewest(job);
    }
  }

  /** Returns the fields that tell a replay how long this run has needed to get here. */
  Map<String, Object> replayTime() {
    long millis = (long) (1000 * (Clock.now() - job.beganAt));
    return millis < MIN_REPLAY_MILLIS ? Map.of() : Map.of("ReplayMs", millis);
  }

  /** Reports whether something new waits for the replay. Needs the lock. */
  boolean isHolding() {
    return firstHeld != null && isBehind(holdsSignalWait);
  }

  /** Reports whether the run still repeats code whose output an earlier run has delivered. */
  boolean isMuted() {
    if (!isLive && !flow.locked(this::isRepeating)) {
      isLive = true;
    }
    return !isLive;
  }

  private boolean isRepeating() {
    boolean hasNews = flow.hasRunningStep || flow.hasSaved || flow.hasEnded();
    Set<Fields> ends = Set.copyOf(flow.waits.unreadEnds());
    Predicate<Fields> isAhead =
        one ->
            switch (one.text("Kind")) {
              case "step", "call" -> !flow.hasEntered(one.text("Name")) && !FailureSends.owns(one);
              case "signal" -> one.flag("Awaited") && flow.waits.isUnread(one);
              default -> ends.contains(one);
            };
    return !hasNews
        && entries.stream().filter(one -> isValidIn(job.queue(), one)).anyMatch(isAhead);
  }

  /** Reports whether the job has a record that a replay must reach. */
  public boolean hasNewest() {
    return newest != null || awaited != null;
  }

  /** Ends the run if a step or call has left no trace, and comes too early. Needs the lock. */
  void checkWork(String noun, String name) {
    if (isBehind() && !hasBegun(name)) {
      checkNew(noun, name, false);
    }
  }

  /**
   * Holds something new until the replay has reached the newest record, and ends the run if that
   * takes too long. Needs the lock.
   */
  void checkNew(String noun, String name, boolean isSignalWait) {
    if (!isBehind(isSignalWait)) {
      return;
    }
    holdsSignalWait |= isSignalWait;
    if (firstHeld == null) {
      firstHeld = Flow.label(noun, name);
    }
    Integer passedBefore = passed;
    passedBeforeHolds.add(passedBefore);
    try {
      hold(noun, name, isSignalWait);
    } catch (CancellationException e) {
      passedBeforeHolds.remove(/* element */ passedBefore);
      throw e;
    }
    if (isBehind(isSignalWait)) {
      throw flow.leave(Flow.End.of(changed(firstHeld + " is new")));
    }
  }

  /**
   * Waits until the replay has reached the newest record, or has had enough time. Needs the lock.
   *
   * @throws CancellationException if the handler interrupts the held thread
   */
  void hold(String noun, String name, boolean isSignalWait) {
    advancedAt = Clock.now();
    while (isBehind(isSignalWait) && flow.isOpen() && !mustEnd() && Clock.now() < deadline()) {
      flow.awaitUntil(() -> !isBehind(isSignalWait), POLL_MILLIS);
      // The handler can interrupt this thread and reach the record before the thread wakes up.
      if (Thread.currentThread().isInterrupted() && !mustEnd()) {
        throw new CancellationException(
            Flow.label(noun, name) + " was interrupted before it began");
      }
    }
    flow.checkOpen(noun, name);
  }

  /** Returns the error for something new that the replay has not justified yet. */
  public Optional<CodeChanged> problem() {
    return flow.locked(
        () -> isHolding() ? Optional.of(changed(firstHeld + " is new")) : Optional.empty());
  }

  /**
   * Throws if the handler has returned without a held step, or without the stop, as if nobody had
   * stopped the job.
   */
  void checkReturn() {
    Optional<CodeChanged> problem = problem();
    if (problem.isPresent()) {
      throw problem.get();
    }
    if (flow.locked(this::isBeforeNewest) && newest.text("Kind").equals("stop")) {
      throw flow.locked(() -> changed("the handler has returned"));
    }
  }

  /**
   * Throws if the handler has failed without a held step. Otherwise, a timeout around a renamed
   * step could roll the job back. A RetryAfter only leads to another run, so it stands.
   */
  void checkFailure(Throwable error) {
    Optional<CodeChanged> problem = problem();
    if (problem.isPresent() && !(Causes.decision(error) instanceof RetryAfter)) {
      problem.get().addSuppressed(error);
      throw problem.get();
    }
  }

  private CodeChanged changed(String problem) {
    String which;
    if (isBeforeNewest()) {
      which = "the job's newest record";
    } else if (!parallel.isEmpty()) {
      which = "a record of a parallel branch";
    } else {
      which = isBeforeTry() ? "a step that has begun" : "the signal that the job has read";
    }
    return new CodeChanged(problem, which, unreached());
  }

  /** Returns the next record or try that a replay which is behind must reach. */
  private Fields unreached() {
    if (isBeforeNewest()) {
      return newest;
    }
    if (!parallel.isEmpty()) {
      return parallel.firstEntry().getValue();
    }
    return isBeforeTry() ? tried.get(0) : awaited;
  }

  private boolean mustEnd() {
    return job.cancellation.cause() != null;
  }

  private double deadline() {
    double replaySeconds = unreached().number("ReplayMs") / 1000.0;
    double expectedAt = job.beganAt + CATCH_UP_SECONDS + 2 * replaySeconds;
    double patience = Math.min(CATCH_UP_SECONDS * job.attempt(), MAX_CATCH_UP_SECONDS);
    return Math.max(expectedAt, advancedAt + patience);
  }

  private boolean isBehind() {
    passed = flow.hasSaved ? entries.size() : passed;
    parallel.headMap(passedBeforeHolds.isEmpty() ? passed : passedBeforeHolds.get(0)).clear();
    return isBeforeNewest() || !parallel.isEmpty() || isBeforeTry();
  }

  private boolean isBehind(boolean isSignalWait) {
    return isBehind() || (isSignalWait && isBeforeSignal());
  }

  private boolean isBeforeTry() {
    return !tried.isEmpty() && !flow.hasSaved && !hasEnteredRedone;
  }

  /** A save excuses the signal, unless a timeout could undo the steps before it. */
  private boolean isBeforeSignal() {
    if (awaited == null || hasEnteredRedone || !flow.waits.isUnread(awaited)) {
      return false;
    }
    return !flow.hasSaved
        || (flow.rollback.canRollBack()
            && entries.stream().anyMatch(one -> one.text("Kind").equals("compensation")));
  }

  private boolean isBeforeNewest() {
    if (newest == null || flow.hasSaved || hasEnteredRedone) {
      return false;
    }
    return WORK.contains(newest.text("Kind"))
        ? !flow.hasEntered(newest.text("Name"))
        : flow.waits.unreadEnds().contains(newest);
  }

  private boolean hasBegun(String name) {
    return flow.hasTries(name)
        || entries.stream()
            .anyMatch(one -> WORK.contains(one.text("Kind")) && one.text("Name").equals(name));
  }

  private boolean isRedone(String name) {
    Instant saved =
        Optional.ofNullable(newest).flatMap(one -> one.time("Time")).orElse(Instant.MIN);
    return entries.stream()
        .filter(one -> one.text("Name").equals(name))
        .flatMap(one -> one.time("Voided").stream())
        .anyMatch(voided -> !voided.isBefore(saved));
  }

  private static boolean isValidIn(String queue, Fields record) {
    return !record.has("Voided") && record.optional("SavedIn").orElse(queue).equals(queue);
  }

  /** A repeated call keeps its position, so a record ranks by how many the job had with it. */
  private static Fields newestLandmark(List<Fields> entries, String queue) {
    Fields newest = null;
    int highest = 0;
    for (int position = 0; position < entries.size(); position++) {
      Fields one = entries.get(position);
      int rank = Math.max(one.count("RepeatedAfter"), position + 1);
      boolean isLandmark = LANDMARKS.contains(one.text("Kind")) && !FailureSends.owns(one);
      if (isLandmark && isValidIn(queue, one) && rank > highest) {
        newest = one;
        highest = rank;
      }
    }
    return newest;
  }
}
