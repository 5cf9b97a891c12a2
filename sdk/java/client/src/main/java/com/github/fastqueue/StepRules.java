package com.github.fastqueue;

/** The rules of steps that a delivery has announced with its field "Workflow". */
enum StepRules {
  /** The cluster is below level 4, so it knows no tries, hashes or postponed calls. */
  OLD_CLUSTER,
  STANDARD,
  /** The queue has the setting workflow. */
  WORKFLOW;

  static StepRules of(Fields delivery) {
    if (!delivery.has("Workflow")) {
      return OLD_CLUSTER;
    }
    boolean isImplied = Edition.ofQueue(delivery.count("Edition")).includesWorkflow();
    return isImplied || delivery.flag("Workflow") ? WORKFLOW : STANDARD;
  }

  boolean hasLevel4() {
    return this != OLD_CLUSTER;
  }
}
