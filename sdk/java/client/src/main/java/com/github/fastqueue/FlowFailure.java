package com.github.fastqueue;

/**
 * A step, wait or call has failed for good. Catch it to undo earlier steps, or the job is dead.
 * Every later run gets it, too. A stop is no failure, and throws {@link Stopped}.
 */
public abstract sealed class FlowFailure extends RuntimeException
    permits StepFailed, SignalTimeout, ChildFailed {
  private final String name;

  /** Neither a decision nor a deadline is the cause. */
  boolean isTechnical;

  FlowFailure(String name, String message) {
    super(message);
    this.name = name;
  }

  /** Returns the name of the step, wait or call. */
  public String name() {
    return name;
  }
}
