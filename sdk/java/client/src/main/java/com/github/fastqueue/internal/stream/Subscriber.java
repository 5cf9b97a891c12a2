package com.github.fastqueue.internal.stream;

import com.github.fastqueue.FastQueueException;
import com.github.fastqueue.internal.run.DeliveryInfo;
import com.github.fastqueue.internal.util.Fields;
import java.util.List;

/** Gets the jobs of one queue from a stream. The worker's event loop calls it. */
public interface Subscriber {
  /** For how many more jobs there are slots, which can be negative, and how many may come ahead. */
  record Room(long free, int ahead) {}

  /** Returns the fields of the operation Subscribe, with a comma before each. */
  String subscription();

  /** Learns that the stream has a new connection. */
  void connected();

  /** Reports whether the stream should keep the subscription. */
  boolean wantsJobs();

  Room room();

  /** Takes jobs whose leases have begun at a time. Returns false if they are too old to begin. */
  boolean deliver(List<Fields> messages, double leased, int maxAttempts, DeliveryInfo delivery);

  /** Learns that a node has rejected the subscription for good. */
  void fail(FastQueueException error);
}
