package com.github.fastqueue;

import static com.github.fastqueue.Support.PATIENCE;
import static com.github.fastqueue.Support.assertContains;
import static com.github.fastqueue.Support.deathOf;
import static com.github.fastqueue.Support.until;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.github.fastqueue.internal.util.Clock;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/** A finished job waits for the queue of its follow-up jobs, and does not run again. */
@ExtendWith(FastQueueExtension.class)
class LateQueueTest {
  private static final String WAITS =
      "finished, and waits up to 15 seconds for the queue next of its follow-up jobs: ";

  private final AtomicInteger runs = new AtomicInteger();
  private final Worker worker = new Worker();
  private final Warnings warnings = new Warnings();

  @AfterEach
  void stop() {
    worker.close();
    warnings.close();
  }

  @Test
  void queueThatComesLateGetsTheJob(FastQueue client) throws Exception {
    var job = client.textQueue("jobs").create().send("a", Support::keep);
    forward(client, "jobs");
    worker.start();
    until(
        "the job waits", () -> job.status().hasEnded() || job.status().toString().contains(WAITS));
    var next = client.textQueue("next").create();
    assertEquals("a", job.result(PATIENCE));
    assertEquals(1L, next.details().get("message_count"));
    assertEquals(1, runs.get());
    assertEquals(1, warnings.with(WAITS).size());
  }

  @Test
  @Tag("slow")
  void jobIsDeadAfterTheWait(TestNode node, FastQueue client) {
    var missing = client.textQueue("jobs").create(s -> s.maxAttempts(1)).send("a", Support::keep);
    var forbidden = client.textQueue("limited").create().send("a", Support::keep);
    String key = node.createApiKey("receive limited");
    forward(client, "jobs");
    forward(FastQueue.create(o -> o.url(node.url()).apiKey(key)), "limited");
    double began = Clock.now();
    worker.start();
    assertContains(deathOf(missing), "queue_not_found: a follow-up job was rejected by next: ");
    assertTrue(Clock.now() - began >= 15, "the job has not waited");
    assertContains(deathOf(forbidden), "forbidden: a follow-up job was rejected by next: ");
    assertEquals(2, warnings.with(WAITS).size());
    assertEquals(2, runs.get());
  }

  private void forward(FastQueue client, String from) {
    Handler<String, String> handler =
        (text, job) -> {
          runs.incrementAndGet();
          job.send(client.textQueue("next"), text);
          return text;
        };
    worker.add(client.textQueue(from), handler, o -> o.visibilityTimeout(Duration.ofSeconds(6)));
  }
}
