package com.github.fastqueue.internal.worker;

import com.github.fastqueue.internal.run.BatchHandlerRunner;
import com.github.fastqueue.internal.run.Ending;
import com.github.fastqueue.internal.util.Clock;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Optional;

/**
 * Forms batches from the jobs that wait in a {@link QueueSlots}. The monitor of {@link
 * IsolationGate} guards the fields.
 */
final class BatchCollector {
  /** Jobs of the same kind can share a batch. */
  private record Kind(int size, boolean hasGrown, Optional<String> group) {}

  final BatchHandlerRunner<?> handling;
  final BatchSizes sizes;

  private final QueueSlots slots;
  private final List<List<Lease>> withSlot = new ArrayList<>();

  BatchCollector(BatchHandlerRunner<?> handling, QueueSlots slots) {
    this.handling = handling;
    this.slots = slots;
    this.sizes = new BatchSizes(handling.size());
  }

  void add(Lease lease) {
    if (lease.isLast && lease.retries > 0) {
      slots.waiting.addFirst(lease); // its lease cannot be renewed while it waits
    } else {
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
    while (slots.wantsJobs() && !IsolationGate.GATE.isClosed && free() > 0) {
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
    var byKind = new LinkedHashMap<Kind, List<Lease>>();
    for (Lease lease : slots.waiting) {
      byKind.computeIfAbsent(kindOf(lease), kind -> new ArrayList<>()).add(lease);
    }
    boolean cannotFill = slots.options.byGroup && room() <= 0; // other groups have all the room
    for (List<Lease> open : byKind.values()) {
      Lease first = open.get(0);
      int size = sizes.of(first);
      boolean isLate = cannotFill || now >= first.since + handling.waitSeconds();
      if (open.size() >= size || isLate || (first.isLast && isAging(first, now))) {
        return open.stream().limit(size).toList();
      }
    }
    return List.of();
  }

  /** Renews the waiting jobs, or returns those that other workers should get. */
  void checkWaiting(double now) {
    int keep = IsolationGate.GATE.isClosed ? 0 : slots.waiting.size() + room();
    var places = new LinkedHashMap<Kind, Integer>();
    for (Lease lease : List.copyOf(slots.waiting)) {
      boolean isNext = places.merge(kindOf(lease), 1, Integer::sum) <= sizes.of(lease);
      boolean isSurplus = (--keep < 0 || !isNext) && now - lease.since > QueueSlots.LONGEST_AHEAD;
      if (isSurplus || now > lease.renewAt) {
        slots.settle(lease, Ending.NOT_BEGUN);
      } else if (!lease.isLast && isAging(lease, now)) { // a renewal would use a last attempt
        slots.renew(lease);
      }
    }
  }

  private Kind kindOf(Lease lease) {
    Optional<String> group = slots.options.byGroup ? lease.job.group() : Optional.empty();
    return new Kind(sizes.of(lease), sizes.hasGrown(lease), group);
  }

  /** No job may begin after half of its lease, so this is true after a quarter. */
  private boolean isAging(Lease lease, double now) {
    return now > lease.renewAt - slots.options.visibility / 4.0;
  }
}
