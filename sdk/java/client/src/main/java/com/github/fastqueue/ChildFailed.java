package com.github.fastqueue;

/** A child job has no result. */
public final class ChildFailed extends FlowFailure {
  private final int index;
  private final String id;
  private final String reason;

  ChildFailed(String name, int index, String id, String reason, String advice) {
    super(name, "child " + index + " of call \"" + name + "\" has failed: " + reason + advice);
    this.index = index;
    this.id = id;
    this.reason = reason;
  }

  /** Returns the position of the child among the items of its call, from 0. */
  public int index() {
    return index;
  }

  /** Returns the ID of the child. */
  public String id() {
    return id;
  }

  /**
   * Returns "cancelled", "expired", "timeout", "result_too_large", "dead", or "dead: " and its last
   * error. In {@link Stopped#results}, it can also begin with "invalid_result: ".
   */
  public String reason() {
    return reason;
  }
}
