package com.github.fastqueue;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/** Which queues get the shared slots of a worker that never starts. The tests choose the times. */
@ExtendWith(FastQueueExtension.class)
class ShareTest {
  private final List<Slots> queues = new ArrayList<>();
  private double now = Clock.now();
  private Share share;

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

  private void shareSlots(FastQueue client, int count, int slots, boolean takesTurns) {
    var shift = new Shift();
    var session = new Session(client.settings, shift.loop, error -> {});
    share = new Share(slots, takesTurns, shift.loop, () -> {});
    for (int i = 0; i < count; i++) {
      var queue = client.textQueue("q" + i);
      var handling = new Handling<>(queue, (text, job) -> text, List.of(), List.of());
      var assignment = new Shift.Assignment(queue, handling, null, new WorkOptions());
      queues.add(new Slots(shift, session, share, assignment, slots));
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
      now += 1.1 * Share.soon;
    }
  }

  private long askedAfterOneJob() {
    assertEquals(1, asked());
    share.deliver(queues.get(0), 1);
    return asked();
  }
}
