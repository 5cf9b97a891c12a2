package com.github.fastqueue;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;

/** Forms batches from the jobs that wait in the slots of a queue. The gate guards it. */
final class Batches {
  final BatchHandling<?> handling;

  private final Slots slots;
  private final List<List<Lease>> withSlot = new ArrayList<>();

  Batches(BatchHandling<?> handling, Slots slots) {
    this.handling = handling;
    this.slots = slots;
  }

  /** Each retry has a quarter of the size, which separates a bad job from the others. */
  void add(Lease lease) {
    int retries = Math.max(lease.job.attempt() - 1, 0);
    if (lease.isLast && retries > 0) {
      slots.waiting.addFirst(lease); // its lease cannot be renewed while it waits
    } else {
      lease.batchSize = (int) Math.max(handling.size() / Math.pow(4, retries), 1);
      slots.waiting.add(lease);
    }
  }

  /** Returns how many more jobs fit into the free slots and one further batch. */
  int room() {
    return (free() + 1) * handling.size() - slots.waiting.size();
  }

  private int free() {
    withSlot.removeIf(batch -> batch.stream().noneMatch(slots.running::contains));
    int blocked = (slots.deleting.size() + handling.size() - 1) / handling.size();
    return slots.concurrency - withSlot.size() - blocked;
  }

  void reserve(List<Lease> batch) {
    withSlot.add(batch);
  }

  /** Gives free slots to the batches that are due, and begins those whose leases are confirmed. */
  void start(double now, boolean isStopping) {
    while (slots.wantsJobs() && !Gate.GATE.isClosed && free() > 0) {
      List<Lease> batch = due(isStopping ? Clock.NEVER : now);
      if (batch.isEmpty()) {
        break;
      }
      reserve(batch);
      for (Lease lease : batch) {
        lease.since = now;
        slots.occupy(lease, now);
      }
    }
    for (List<Lease> batch : List.copyOf(withSlot)) {
      if (batch.stream().allMatch(one -> !one.hasBegun() && (one.isOver || one.isFresh(now)))) {
        slots.beginBatch(batch.stream().filter(Lease::isHeld).toList(), now);
      }
    }
  }

  /** Returns the oldest batch that is full or has waited long enough, or an empty list. */
  private List<Lease> due(double now) {
    var bySize = new LinkedHashMap<Integer, List<Lease>>();
    for (Lease lease : slots.waiting) {
      bySize.computeIfAbsent(lease.batchSize, size -> new ArrayList<>()).add(lease);
    }
    for (List<Lease> open : bySize.values()) {
      Lease first = open.get(0);
      boolean isLate = now >= first.since + handling.waitSeconds();
      if (open.size() >= first.batchSize || isLate || (first.isLast && isAging(first, now))) {
        return open.stream().limit(first.batchSize).toList();
      }
    }
    return List.of();
  }

  /** Renews the waiting jobs, or returns those that other workers should get. */
  void checkWaiting(double now) {
    int keep = Gate.GATE.isClosed ? 0 : slots.waiting.size() + room();
    var places = new LinkedHashMap<Integer, Integer>(); // by the size of the batch
    for (Lease lease : List.copyOf(slots.waiting)) {
      boolean isNext = places.merge(lease.batchSize, 1, Integer::sum) <= lease.batchSize;
      boolean isSurplus = (--keep < 0 || !isNext) && now - lease.since > Slots.LONGEST_AHEAD;
      if (isSurplus || now > lease.renewAt) {
        slots.settle(lease, slots.notBegun());
      } else if (!lease.isLast && isAging(lease, now)) { // a renewal would use a last attempt
        slots.renew(lease);
      }
    }
  }

  /** No job may begin after half of its lease, so this is true after a quarter. */
  private boolean isAging(Lease lease, double now) {
    return now > lease.renewAt - slots.options.visibility / 4.0;
  }
}
