package com.github.fastqueue;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

/** The calls for which a client runs a framework's checks. */
class ClientHooksTest {
  @Test
  void beforeSendRunsOnlyForSendsAndSignals() {
    var calls = new AtomicInteger();
    try (var node = TestNode.start()) {
      FastQueue client =
          FastQueue.create(
              o -> o.url(node.url()).apiKey(node.apiKey()).beforeSend(calls::incrementAndGet));
      var queue = client.textQueue("jobs").create();
      var job = queue.send("a");
      queue.sendMany(List.of("b"));
      job.signal("paid", 1);
      assertEquals(3, calls.get());

      job.cancel();
      job.stop(null);
      job.stopBeforeCommit(null);
      job.forceStop(null);
      assertEquals(3, calls.get());
    }
  }
}
