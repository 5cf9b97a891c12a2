package com.github.fastqueue;

/** A step has failed its last attempt. */
public final class StepFailed extends FlowFailure {
  private final String reason;

  StepFailed(String name, String reason) {
    super(name, "step \"" + name + "\" has failed: " + reason);
    this.reason = reason;
  }

  /** Returns the error of the step. It is only a text, because later runs get it, too. */
  public String reason() {
    return reason;
  }
}
