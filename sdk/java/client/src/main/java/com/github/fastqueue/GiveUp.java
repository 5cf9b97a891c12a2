package com.github.fastqueue;

import com.github.fastqueue.internal.util.Causes;

/**
 * Throw it to make the job dead at once, even if it has attempts left. A job that holds {@linkplain
 * StepOptions#onRollback compensations} rolls back instead.
 */
public class GiveUp extends RuntimeException {
  private boolean isFromLibrary;

  /** Gives up with a reason, which should begin with a short name such as "out_of_stock". */
  public GiveUp(String reason) {
    super(reason);
  }

  /** Gives up because of an error, which becomes the reason. */
  public GiveUp(Throwable reason) {
    super(null, reason);
  }

  /** Marks a death that the library has decided, which never causes a rollback. */
  GiveUp fromLibrary() {
    isFromLibrary = true;
    return this;
  }

  static boolean isFromUser(Throwable error) {
    return Causes.decision(error) instanceof GiveUp giveUp && !giveUp.isFromLibrary;
  }
}
