package com.github.fastqueue.internal.worker;

import com.github.fastqueue.internal.util.Clock;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.IntConsumer;

/**
 * Lets any number of jobs run together in this JVM, or one suspected poison job alone, because a
 * crash ends the jobs of all workers. Callers hold the monitor of {@link #GATE}, which also guards
 * each {@link QueueSlots}.
 */
public final class IsolationGate {
  public static final IsolationGate GATE = new IsolationGate();

  public final List<QueueSlots> members = new ArrayList<>();
  final IsolationBudget budget = new IsolationBudget();
  public int running;
  boolean isClosed; // also without a lone job, which returns after half of its lease

  private final Map<Lease, IntConsumer> line = new LinkedHashMap<>();
  private Lease alone; // the job that runs
  private boolean hasRun; // a lone job has entered since the gate closed
  private double emptySince = Clock.LONG_AGO;
  private double closedAt;
  private double until;

  /** Closes the gate if it is open and the job has earned that. Returns for how long, or 0. */
  double closeFor(Lease lease, double now) {
    check(now);
    if (isClosed) {
      return 0;
    }
    double oldest =
        running == 0
            ? Clock.NEVER
            : members.stream().mapToDouble(QueueSlots::oldest).min().orElse(now);
    double granted = budget.grant(lease.job.id(), now, oldest, emptySince);
    if (granted > 0) {
      isClosed = true;
      hasRun = false;
      closedAt = now;
      until = now + granted;
      members.forEach(QueueSlots::resume);
    }
    return granted;
  }

  /** Calls back with 0 when no other job runs, or with the delay for a return to the queue. */
  void enterAlone(Lease lease, double now, IntConsumer decided) {
    if (isClosed) {
      line.put(lease, decided);
      check(now);
    } else {
      decided.accept(budget.delay(lease.job.id(), now));
    }
  }

  /** Ends the run or the wait of a job. */
  void leave(Lease lease) {
    if (lease.isAlone) {
      if (lease != alone) {
        line.remove(lease);
        return;
      }
      alone = null;
    }
    if (--running == 0) {
      emptySince = Clock.now();
      if (isClosed) {
        check(emptySince);
        members.forEach(QueueSlots::resume); // an empty process must fetch its lone job again
      }
    }
  }

  /** Does what is due. */
  void check(double now) {
    if (!isClosed) {
      return;
    }
    if (now >= until) {
      var postponed = new LinkedHashMap<>(line);
      line.clear();
      postponed.forEach((lease, decided) -> decided.accept(budget.delay(lease.job.id(), now)));
      if (!hasRun) {
        open(until);
        return;
      }
    }
    if (running > 0) {
      return;
    }
    if (!line.isEmpty()) {
      alone = line.keySet().iterator().next();
      hasRun = true;
      running = 1;
      budget.forget(alone.job.id());
      line.remove(alone).accept(0);
    } else if (hasRun) {
      open(now);
    } else {
      until = Math.min(until, now + budget.comebackTime());
    }
  }

  private void open(double at) {
    budget.spend(at, at - closedAt, hasRun);
    isClosed = false;
    emptySince = at;
    members.forEach(QueueSlots::resume);
  }
}
