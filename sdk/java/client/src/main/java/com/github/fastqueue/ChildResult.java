package com.github.fastqueue;

import java.util.Optional;

/**
 * How a child job has ended.
 *
 * @param <O> the type of its result
 */
public final class ChildResult<O> {
  private final O value;
  private final ChildFailed failure;

  ChildResult(O value, ChildFailed failure) {
    this.value = value;
    this.failure = failure;
  }

  /** Returns the result of the child, or throws its {@link ChildFailed}. */
  public O get() {
    if (failure != null) {
      throw failure;
    }
    return value;
  }

  /** Returns why the child has no result. */
  public Optional<ChildFailed> failure() {
    return Optional.ofNullable(failure);
  }
}
