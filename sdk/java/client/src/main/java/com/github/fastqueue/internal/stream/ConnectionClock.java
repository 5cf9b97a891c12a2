package com.github.fastqueue.internal.stream;

import com.github.fastqueue.internal.util.Clock;

/**
 * Converts the times in a node's frames to the worker's clock, to tell when leases have begun. It
 * relies on when the worker has asked, because any frame can be late.
 */
final class ConnectionClock {
  /** It also has the wall clock, because the monotonic one stops while a machine sleeps. */
  record Moment(double monotonic, double wall) {
    static Moment now() {
      return new Moment(Clock.now(), System.currentTimeMillis() / 1000.0);
    }

    double since(Moment earlier) {
      return Math.max(monotonic - earlier.monotonic, wall - earlier.wall);
    }
  }

  private Moment at;
  private double time; // the connection had at most this time then

  ConnectionClock(Moment asked, long firstTime) {
    at = asked;
    time = firstTime / 1000.0;
  }

  /** Returns the earliest start of the leases in a frame. */
  double leased(long frameTime, Moment subscribed) {
    Moment now = Moment.now();
    double age = now.since(at) - (frameTime / 1000.0 - time);
    double possible = Math.min(Math.max(age, 0), now.since(subscribed));
    if (possible != age) { // a clock has jumped, or connecting was slow
      at = now;
      time = frameTime / 1000.0 + possible;
    }
    return now.monotonic() - Math.max(age, 0);
  }
}
