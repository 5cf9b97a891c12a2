package com.github.fastqueue.spring;

/** Names the rules that the property fastqueue.edition adds to those of the client. */
record EditionRules(int edition) {
  /** An outage of the cluster does not keep the application from starting. */
  boolean startsWithoutCluster() {
    return edition >= 2;
  }

  /** Strict mode fails a direct stop or cancel inside a transaction, as it does a send. */
  boolean rejectsEarlyStops() {
    return edition >= 2;
  }
}
