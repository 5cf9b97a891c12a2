package com.github.fastqueue.internal.worker;

import static org.junit.jupiter.api.Assertions.assertEquals;

import com.github.fastqueue.FastQueue;
import com.github.fastqueue.FastQueueExtension;
import com.github.fastqueue.Support;
import com.github.fastqueue.internal.run.HandlerRunner;
import com.github.fastqueue.internal.stream.StreamSession;
import com.github.fastqueue.internal.util.Clock;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/** Which queues get the shared slots of a worker that never starts. The tests choose the times. */
@ExtendWith(FastQueueExtension.class)
class SharedSlotsTest {
  private final List<QueueSlots> queues = new ArrayList<>();
  private double now = Clock.now();
  private SharedSlots share;

  @Test
  void missesAskMoreQueuesAtOnce(FastQueue client) {
    shareSlots(client, 200, 1, true);
    assertAskedInTurn(1, 2, 6, 42, 200);
  }

  @Test
  void fixedOrderHoldsForFiveQueues(FastQueue client) {
    shareSlots(client, 200, 1, false);
    assertAskedInTurn(1, 2, 3, 4, 5, 15, 200);
  }

  @Test
  void partialDeliveryEndsATurn(FastQueue client) {
    shareSlots(client, 2, 4, true);
    assertEquals(2, askedAfterOneJob());
  }

  @Test
  void partialDeliveryKeepsAFixedOrder(FastQueue client) {
    shareSlots(client, 2, 4, false);
    assertEquals(1, askedAfterOneJob());
  }

  @Test
  void queueThatCannotFillAnOfferSharesThoseOfOthersWhileItsJobsBegin(FastQueue client) {
    shareSlots(client, 3, 4, true);
    askedAfterOneJob();
    share.begin(queues.get(0), now);
    assertEquals(List.of(0L, 4L, 0L), offers());
    queues.get(0).begun = 1;
    assertEquals(List.of(4L, 4L, 0L), offers());
  }

  @Test
  void jobThatBeginsOutOfTurnLeavesTheTurnAlone(FastQueue client) {
    shareSlots(client, 3, 4, true);
    askedAfterOneJob();
    share.begin(queues.get(1), now);
    share.begin(queues.get(0), now + 1);
    assertEquals(List.of(0L, 0L, 4L), offers());
  }

  @Test
  void prefetchingGoesInStepsOfOneJob(FastQueue client) {
    shareSlots(client, 3, 4, true);
    queues.get(0).begun = 9;
    assertEquals(List.of(4L, 4L, 1L), offers());
  }

  private List<Long> offers() {
    share.plan(now);
    return queues.stream().map(queue -> share.room(queue).free()).toList();
  }

  private void shareSlots(FastQueue client, int count, int slots, boolean takesTurns) {
    var workerRun = new WorkerRun();
    var session =
        new StreamSession(
            Support.refOf(client.textQueue("q")).api.settings, workerRun.loop, error -> {});
    share = new SharedSlots(slots, takesTurns, workerRun.loop, () -> {});
    for (int i = 0; i < count; i++) {
      var queue = Support.refOf(client.textQueue("q" + i));
      var handling = new HandlerRunner<>(queue, (text, job) -> text, List.of(), List.of());
      var assignment = new WorkerRun.Assignment(queue, handling, null, new WorkSettings());
      queues.add(new QueueSlots(workerRun, session, share, assignment, slots));
      share.add(queues.get(i));
    }
  }

  private long asked() {
    share.plan(now);
    return queues.stream().filter(queue -> share.room(queue).free() > 0).count();
  }

  private void assertAskedInTurn(int... counts) {
    for (int count : counts) {
      assertEquals(count, asked());
      now += 1.1 * SharedSlots.soon;
    }
  }

  private long askedAfterOneJob() {
    assertEquals(1, asked());
    share.deliver(queues.get(0), 1);
    return asked();
  }
}
