package com.github.fastqueue.internal.run;

import com.github.fastqueue.internal.util.Clock;

/** The periods of a run that do not count towards its time limit. They can overlap. */
public final class TimeLimitPauses {
  private int open;
  private double since;
  private double endedSeconds;

  public synchronized void begin() {
    if (open == 0) {
      since = Clock.now();
    }
    open++;
  }

  public synchronized void end() {
    endedSeconds = seconds();
    since = Clock.now();
    open--;
  }

  public synchronized double seconds() {
    return endedSeconds + (open > 0 ? Clock.now() - since : 0);
  }
}
