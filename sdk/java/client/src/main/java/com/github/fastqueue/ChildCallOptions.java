package com.github.fastqueue;

import com.github.fastqueue.internal.run.ChildCalls;
import com.github.fastqueue.internal.run.RollbackOptions;
import java.time.Duration;
import java.util.function.Consumer;

/** The options of a call, which apply to all its children together. */
public final class ChildCallOptions {
  boolean isStoppable = true;
  boolean isSingle; // of job.call, whose one result cannot reach another item
  Duration timeout;
  final RollbackOptions rollback = new RollbackOptions();

  private ChildCallOptions() {}

  static ChildCalls.Options read(Consumer<ChildCallOptions> given) {
    var options = new ChildCallOptions();
    given.accept(options);
    return new ChildCalls.Options(
        options.isStoppable, options.isSingle, options.timeout, options.rollback);
  }

  /**
   * The time after which open children are stopped or cancelled, rounded up to whole seconds. The
   * call still waits until all have ended, and cancelled ones give {@link ChildFailed} with the
   * reason "timeout". Default: null, for none.
   */
  public ChildCallOptions timeout(Duration timeout) {
    this.timeout = timeout;
    return this;
  }

  /** With false, a {@linkplain JobHandle#stop stop} is left for a later wait or call. */
  public ChildCallOptions stoppable(boolean stoppable) {
    isStoppable = stoppable;
    return this;
  }

  /** Like {@link StepOptions#onRollback}, with one compensation for the whole call. */
  public <I> ChildCallOptions onRollback(JobQueue<I, ?> to, I data) {
    return onRollback(to, data, o -> {});
  }

  /**
   * Saves a compensation with any options except {@code at}, {@code key}, {@code ifExists} and
   * {@code set}.
   */
  public <I> ChildCallOptions onRollback(JobQueue<I, ?> to, I data, Consumer<SendOptions> options) {
    rollback.onRollback = () -> to.ref.outgoing(data, options).to(to.ref);
    return this;
  }

  /** Like {@link StepOptions#commit}. If a child fails, the job is dead with "commit_unknown". */
  public ChildCallOptions commit() {
    rollback.commits = true;
    return this;
  }
}
