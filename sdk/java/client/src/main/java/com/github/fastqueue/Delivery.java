package com.github.fastqueue;

/**
 * What a frame with jobs says about the cluster.
 *
 * @param allowsSteps false while an upgrade is unfinished, because the cluster's rules for steps
 *     are then not the ones that this library relies on
 * @param skippedMillis how far the clock of a test node is ahead
 */
record Delivery(boolean allowsSteps, long skippedMillis) {
  /** What a test run or a check pretends. */
  static final Delivery SIMULATED = new Delivery(true, 0);

  static Delivery of(Fields frame) {
    return new Delivery(frame.has("Level"), frame.number("Skipped"));
  }
}
