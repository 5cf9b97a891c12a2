package com.github.fastqueue;

import java.time.Instant;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;

/**
 * Holds a job whose handler no longer matches its records.
 *
 * <p>After a deploy has renamed "charge" to "pay", a replay would take the step for new, and charge
 * again. But unchanged code passes the job's newest record before it gets to anything new. So if
 * something new comes first, the attempt fails, and the job continues once the code is corrected.
 */
final class ReplayGuard {
  /** Fails the attempt. Its message is the whole reason. */
  static final class CodeChanged extends RuntimeException {
    private CodeChanged(String problem, Fields record) {
      super(
          "code_changed: %s, but the replay has not reached the job's newest record, %s \"%s\". %s"
              .formatted(problem, record.text("Kind"), record.text("Name"), REMEDIES));
    }
  }

  private static final String REMEDIES =
      "Restore the old name, or leave a stub under job.has. Guard a new step so that older jobs"
          + " skip it, and save the order and the condition of a loop in a step.";

  /** Sleeps and signals prove no place in the code, and children belong to a call. */
  private static final Set<String> LANDMARKS =
      Set.of("step", "call", "compensation", "commit", "timeout", "stop");

  static final Set<String> WORK = Set.of("step", "call", "compensation", "commit");
  private static final long CATCH_UP_SECONDS = 2;

  private final Flow flow;
  private final List<Fields> entries;
  private final Fields newest; // null if there is nothing to reach
  private boolean hasEnteredRedone;
  private int passed; // steps, waits and calls with a record that the handler has asked for

  ReplayGuard(Flow flow, Job job, List<Fields> entries) {
    this.flow = flow;
    this.entries = entries;
    this.newest = job.diedIn().isEmpty() ? newestLandmark(entries, job.queue()) : null;
  }

  /**
   * Learns that the handler asks for a step, wait or call. After a redo, the job may rightly take
   * another path than that to its newest record. Needs the lock.
   */
  void enter(String name) {
    if (isBehind()) {
      hasEnteredRedone = isRedone(name);
      passed += entries.stream().anyMatch(one -> one.text("Name").equals(name)) ? 1 : 0;
    }
    if (newest != null && (!isBehind() || newest.text("Name").equals(name))) {
      flow.job.host.reachedNewest(flow.job);
    }
  }

  /** Reports whether the job has a record that a replay must reach. */
  boolean hasNewest() {
    return newest != null;
  }

  /** Ends the run if a step or call has left no trace, and comes too early. Needs the lock. */
  void checkWork(String noun, String name) {
    if (isBehind() && !hasBegun(name)) {
      checkNew(noun, name);
    }
  }

  /**
   * Ends the run if something new comes too early. Another thread may still be on its way to the
   * newest record, so this first waits while the replay advances. Needs the lock.
   */
  void checkNew(String noun, String name) {
    if (!isBehind()) {
      return;
    }
    for (int seen = -1; seen != passed; ) {
      seen = passed;
      awaitCatchUp();
    }
    flow.checkOpen(noun, name);
    if (isBehind()) {
      throw flow.leave(Flow.End.of(new CodeChanged(Flow.label(noun, name) + " is new", newest)));
    }
  }

  private void awaitCatchUp() {
    // Unlike a wait with a timeout, an untimed one lets a ForkJoin pool add a thread.
    var isLate = new AtomicBoolean();
    CompletableFuture.delayedExecutor(CATCH_UP_SECONDS, TimeUnit.SECONDS, Runnable::run)
        .execute(
            () -> {
              isLate.set(true);
              flow.wakeWaiters();
            });
    flow.awaitUntil(() -> isLate.get() || !isBehind());
  }

  /** Throws if the handler has returned without the stop, as if nobody had stopped the job. */
  void checkReturn() {
    if (flow.locked(this::isBehind) && newest.text("Kind").equals("stop")) {
      throw new CodeChanged("the handler has returned", newest);
    }
  }

  private boolean isBehind() {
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
    Instant saved = newest.time("Time").orElse(Instant.MIN);
    return entries.stream()
        .filter(one -> one.text("Name").equals(name))
        .flatMap(one -> one.time("Voided").stream())
        .anyMatch(voided -> !voided.isBefore(saved));
  }

  /** A repeated call keeps its position, so a record ranks by how many the job had with it. */
  private static Fields newestLandmark(List<Fields> entries, String queue) {
    Fields newest = null;
    int highest = 0;
    for (int position = 0; position < entries.size(); position++) {
      Fields one = entries.get(position);
      boolean counts = LANDMARKS.contains(one.text("Kind")) && !one.has("Voided");
      boolean isOwn = one.optional("SavedIn").orElse(queue).equals(queue);
      int rank = Math.max(one.count("RepeatedAfter"), position + 1);
      if (counts && isOwn && rank > highest) {
        newest = one;
        highest = rank;
      }
    }
    return newest;
  }
}
