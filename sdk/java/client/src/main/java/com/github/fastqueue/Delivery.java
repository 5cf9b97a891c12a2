package com.github.fastqueue;

/**
 * What a frame with jobs says about their queue and the cluster.
 *
 * @param hasLevel5 whether the cluster knows rollbacks
 * @param skippedMillis how far the clock of a test node is ahead
 * @param edition that of the queue, or 0 if the cluster is below level 6
 */
record Delivery(StepRules rules, boolean hasLevel5, long skippedMillis, int edition) {
  /** Describes a cluster below level 6. */
  Delivery(StepRules rules, boolean hasLevel5, long skippedMillis) {
    this(rules, hasLevel5, skippedMillis, 0);
  }

  static Delivery of(Fields frame) {
    return new Delivery(
        StepRules.of(frame),
        frame.flag("Rollbacks"),
        frame.number("Skipped"),
        frame.count("Edition"));
  }

  boolean hasLevel6() {
    return edition > 0;
  }

  boolean holdsTechnicalFailures() {
    return Edition.ofQueue(edition).holdsTechnicalFailures();
  }

  /** Returns what a test without a node pretends. */
  static Delivery forTest(Edition edition) {
    StepRules rules = edition.includesWorkflow() ? StepRules.WORKFLOW : StepRules.STANDARD;
    return new Delivery(rules, true, 0, edition.number);
  }
}
