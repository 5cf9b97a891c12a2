package com.github.fastqueue;

/** Throw it to make the job dead at once, even if it has attempts left. */
public class GiveUp extends RuntimeException {
  /** Gives up with a reason, which should begin with a short name such as "out_of_stock". */
  public GiveUp(String reason) {
    super(reason);
  }

  /** Gives up because of an error, which becomes the reason. */
  public GiveUp(Throwable reason) {
    super(null, reason);
  }
}
