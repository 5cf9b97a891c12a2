package com.github.fastqueue;

import static com.github.fastqueue.Support.PATIENCE;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.time.Instant;
import java.time.ZoneId;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** It has its own node, because the clock never goes back. */
@Tag("slow")
class AdvanceTest {
  private static final Duration DAY = Duration.ofDays(1);

  @Test
  void threeDaysPassWithAChildATimeoutADateAndASchedule() {
    try (var node = TestNode.start();
        var worker = new Worker()) {
      FastQueue client = node.client();
      var orders = client.textQueue("orders").create(s -> s.keepFinished(Duration.ofDays(9)));
      var reviews = client.textQueue("reviews").create();
      var reports = client.textQueue("reports").create();
      var reported = new AtomicInteger();
      Instant delivery = Instant.now().plus(Duration.ofHours(60));
      worker.add(reports, Handler.of((text, job) -> reported.incrementAndGet()));
      worker.add(reviews, (text, job) -> job.waitFor("approval", String.class, null));
      worker
          .add(
              orders,
              (text, job) -> {
                var review =
                    job.callEach(
                        "review", reviews, List.of(new Message<>(text)), c -> c.timeout(DAY));
                job.wait("delivery", delivery);
                return review.get(0).failure().orElseThrow().reason();
              })
          .start();
      int hour = delivery.atZone(ZoneId.of("UTC")).getHour();
      reports.schedule("daily", "0 " + hour + " * * *", ZoneId.of("UTC"), "report");
      var order = orders.send("a");

      node.advance(DAY.multipliedBy(2), PATIENCE);
      assertEquals("delivery", order.status().waiting().orElseThrow().name());
      assertTrue(node.advance(DAY).isAfter(delivery));
      assertEquals("timeout", order.result(Duration.ZERO));
      assertEquals(3, reported.get());
      assertThrows(FastQueueException.Invalid.class, () -> node.advance(Duration.ofMillis(-1)));
    }
  }
}
