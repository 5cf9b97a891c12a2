package com.github.fastqueue;

import java.util.List;

/**
 * A {@linkplain JobHandle#stop stop} has ended a wait, a call or a restart. If it leaves the
 * handler, the job is cancelled. A job that holds {@linkplain StepOptions#onRollback compensations}
 * rolls back instead of getting it.
 *
 * <p>Steps never throw it. It extends {@link StepFailed} so that a switch over the three kinds of
 * {@link FlowFailure} stays exhaustive. Catch it first to tell them apart.
 */
public final class Stopped extends StepFailed {
  private final transient List<ChildResult<?>> results;

  Stopped(String name, String reason, List<ChildResult<?>> results) {
    super(
        name,
        reason,
        "the job was stopped at \"" + name + "\"" + (reason.isEmpty() ? "" : ": " + reason));
    this.results = results;
  }

  /** Returns the reason of the stop, which is empty if none was given. */
  @Override
  public String reason() {
    return super.reason();
  }

  /**
   * Returns how the child of each item of a stopped call has ended. It is empty if none was sent.
   */
  public List<ChildResult<?>> results() {
    return results;
  }
}
