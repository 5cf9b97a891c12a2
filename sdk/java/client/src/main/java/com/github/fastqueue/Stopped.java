package com.github.fastqueue;

import java.util.List;

/**
 * A {@linkplain JobHandle#stop stop} has ended a wait, a call or a restart. If it leaves the
 * handler, the job is cancelled. A job that holds {@linkplain StepOptions#onRollback compensations}
 * rolls back instead of getting it.
 *
 * <p>Steps never throw it. It is no {@link FlowFailure}, so a handler that continues after failures
 * still stops. To clean up after both, catch {@code FlowFailure | Stopped}.
 */
public final class Stopped extends RuntimeException {
  private final String name;
  private final String reason;
  private final transient List<ChildResult<?>> results;

  Stopped(String name, String reason, List<ChildResult<?>> results) {
    super("the job was stopped at \"" + name + "\"" + (reason.isEmpty() ? "" : ": " + reason));
    this.name = name;
    this.reason = reason;
    this.results = results;
  }

  /** Returns the name of the wait or call that the stop has ended. */
  public String name() {
    return name;
  }

  /** Returns the reason of the stop, which is empty if none was given. */
  public String reason() {
    return reason;
  }

  /**
   * Returns how the child of each item of a stopped call has ended. It is empty if none was sent.
   */
  public List<ChildResult<?>> results() {
    return results;
  }
}
