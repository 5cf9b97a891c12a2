package com.github.fastqueue.spring;

import com.github.fastqueue.FastQueue;
import com.github.fastqueue.FastQueueException;
import java.util.Map;

/**
 * The health of the cluster and the listeners, in a form that both versions of Boot can show.
 *
 * @param isUp whether the cluster has a leader, and all listeners are connected
 * @param details the summary of the cluster, and the reasons of any trouble
 */
record FastQueueHealth(boolean isUp, Map<String, Object> details) {
  /** The listeners are null if the application only sends. */
  static FastQueueHealth check(FastQueue client, Listeners listeners) {
    Map<String, Object> cluster;
    try {
      cluster = client.cluster();
    } catch (FastQueueException e) {
      return new FastQueueHealth(false, Map.of("error", e.getMessage()));
    }
    String summary = String.valueOf(cluster.get("summary"));
    Map<String, String> troubles = listeners == null ? Map.of() : listeners.troubles();
    if (!troubles.isEmpty()) {
      return new FastQueueHealth(false, Map.of("cluster", summary, "listeners", troubles));
    }
    boolean hasLeader = cluster.get("leader") instanceof String name && !name.isEmpty();
    return new FastQueueHealth(hasLeader, Map.of("cluster", summary));
  }
}
