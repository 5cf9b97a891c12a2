package com.github.fastqueue;

import com.github.fastqueue.internal.run.RollbackOptions;
import com.github.fastqueue.internal.run.Step;
import java.time.Duration;
import java.util.function.Consumer;

/** The options of a step. */
public final class StepOptions {
  int attempts;
  Duration timeout;
  final RollbackOptions rollback = new RollbackOptions();

  private StepOptions() {}

  static Step.Options read(Consumer<StepOptions> given) {
    var options = new StepOptions();
    given.accept(options);
    return new Step.Options(options.attempts, options.timeout, options.rollback);
  }

  /** The tries after which the step fails for good. Default: 0, for the queue's maxAttempts. */
  public StepOptions attempts(int attempts) {
    this.attempts = attempts;
    return this;
  }

  /**
   * The time after which each try is interrupted. If the function then throws, the try has failed
   * with a reason that begins with "timeout:". <b>If it returns, the step is saved,</b> even with
   * the interrupt set. The worker's time limit does not count until the timeout. Default: null, for
   * none.
   */
  public StepOptions timeout(Duration timeout) {
    this.timeout = timeout;
    return this;
  }

  /**
   * Saves a compensation before the first try: a job that the cluster sends if this job rolls back.
   * A stop causes that, and so does an uncaught {@link FlowFailure} or {@link GiveUp}. <b>The job
   * must reach a {@link #commit} before it returns.</b>
   */
  public <I> StepOptions onRollback(JobQueue<I, ?> to, I data) {
    return onRollback(to, data, o -> {});
  }

  /**
   * Saves a compensation with any options except {@code at}, {@code key}, {@code ifExists} and
   * {@code set}.
   */
  public <I> StepOptions onRollback(JobQueue<I, ?> to, I data, Consumer<SendOptions> options) {
    rollback.onRollback = () -> to.ref.outgoing(data, options).to(to.ref);
    return this;
  }

  /**
   * Marks the step that cannot be undone. From its first try, nothing rolls back, and its success
   * drops the compensations. <b>Throw {@link GiveUp} only if no try has had an effect,</b> because
   * the job can then roll back again. Any other last failure makes the job dead with
   * "commit_unknown".
   */
  public StepOptions commit() {
    rollback.commits = true;
    return this;
  }
}
