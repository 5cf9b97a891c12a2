package com.github.fastqueue.internal.worker;

import static com.github.fastqueue.internal.worker.IsolationGate.GATE;

import com.github.fastqueue.FastQueueException;
import com.github.fastqueue.internal.http.QueueRef;
import com.github.fastqueue.internal.util.Clock;
import com.github.fastqueue.internal.util.Errors;
import com.github.fastqueue.internal.util.Fields;
import java.util.ArrayList;
import java.util.List;

/**
 * Stops a worker when its queues are empty. They are read one by one, so a job could send a
 * follow-up job to one that was read. No job of this worker runs during a look that counts, and
 * those of other workers are the reason for a second round.
 */
record UntilEmpty(WorkerRun workerRun, List<QueueSlots> slots) implements Runnable {
  @Override
  public void run() {
    var round = new ArrayList<>(slots);
    round.addAll(slots.subList(0, slots.size() - 1));
    try {
      for (double pause = WorkerRun.TICK; ; ) {
        Clock.sleep(pause);
        long before = deliveredIfIdle();
        if (before >= 0
            && round.stream().allMatch(UntilEmpty::isEmpty)
            && before == deliveredIfIdle()) {
          workerRun.stop(false);
          return;
        }
        pause = before < 0 ? WorkerRun.TICK : Math.min(2 * pause, 1);
      }
    } catch (FastQueueException e) {
      workerRun.fail(e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt(); // the worker has ended
    }
  }

  /** Returns -1 if the worker holds jobs. */
  private long deliveredIfIdle() {
    synchronized (GATE) {
      return slots.stream().anyMatch(one -> one.held > 0)
          ? -1
          : slots.stream().mapToLong(one -> one.delivered).sum();
    }
  }

  private static boolean isEmpty(QueueSlots slots) {
    QueueRef<?, ?> queue = slots.queue;
    try {
      Fields details = queue.api.queueDetails(queue.name());
      return details.flag("paused") || details.number("ready") + details.number("leased") == 0;
    } catch (FastQueueException e) {
      if (Errors.isTemporary(e)) {
        return false;
      }
      throw e;
    }
  }
}
