package com.github.fastqueue;

/**
 * What a frame with jobs says about their queue and the cluster.
 *
 * @param hasLevel5 whether the cluster knows rollbacks
 * @param skippedMillis how far the clock of a test node is ahead
 */
record Delivery(StepRules rules, boolean hasLevel5, long skippedMillis) {
  static Delivery of(Fields frame) {
    return new Delivery(StepRules.of(frame), frame.flag("Rollbacks"), frame.number("Skipped"));
  }
}
