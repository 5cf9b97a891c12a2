package com.github.fastqueue.internal.run;

import com.github.fastqueue.internal.util.Fields;

/**
 * What a frame with jobs says about the cluster.
 *
 * @param allowsSteps false while an upgrade is unfinished, because the cluster's rules for steps
 *     are then not the ones that this library relies on
 * @param skippedMillis how far the clock of a test node is ahead
 */
public record DeliveryInfo(boolean allowsSteps, long skippedMillis) {
  /** What a test run or a check pretends. */
  public static final DeliveryInfo SIMULATED = new DeliveryInfo(true, 0);

  public static DeliveryInfo of(Fields frame) {
    return new DeliveryInfo(frame.has("Level"), frame.number("Skipped"));
  }
}
