package com.github.fastqueue;

import static com.github.fastqueue.Support.assertContains;
import static com.github.fastqueue.Support.assertFails;
import static com.github.fastqueue.Support.until;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.github.fastqueue.FastQueueException.Invalid;
import com.github.fastqueue.internal.util.Fields;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Consumer;
import java.util.logging.Level;
import java.util.logging.Logger;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** Batches with a real node: after an outage, under a limit, and with groups. */
class BatchRecoveryTest extends WorkflowFixture {
  private static final Duration SHORT = Duration.ofMillis(20);

  private final List<List<String>> calls = new CopyOnWriteArrayList<>();

  private void drainBatches(Duration wait, BatchHandler<String> handler, boolean byGroup) {
    BatchHandler<String> recorded =
        (data, all) -> {
          calls.add(data);
          return handler.handle(data, all);
        };
    Consumer<WorkOptions> options = byGroup ? WorkOptions::byGroup : o -> {};
    new Worker().addBatch(jobs, 16, wait, recorded, options).untilEmpty().start().ended().join();
  }

  private void send(int count) {
    jobs.sendMany(IntStream.range(0, count).mapToObj(String::valueOf).toList());
  }

  private void sendGroups(String... groups) {
    for (int i = 0; i < 4; i++) {
      for (String group : groups) {
        jobs.send(group, o -> o.group(group));
      }
    }
  }

  private long count(String state) {
    return Fields.of(jobs.details()).number(state);
  }

  @Test
  void batchesAreFullAgainAfterAnOutageAndOnlyThePoisonJobDies() {
    jobs.update(s -> s.maxAttempts(8));
    send(160);
    drainBatches(
        SHORT,
        (data, all) -> {
          if (data.contains("159") || all.stream().anyMatch(job -> job.attempt() <= 2)) {
            throw new IllegalStateException("down");
          }
          events.add("success of " + data.size());
          return null;
        },
        false);
    assertEquals(1, count("dead"));
    assertTrue(events.contains("success of 16"), events::toString);
  }

  @Test
  void batchAboveATokenLimitShrinks() {
    send(64);
    drainBatches(
        SHORT,
        (data, all) -> {
          if (data.size() > 4) {
            throw new RetryAfter(Duration.ZERO);
          }
          return null;
        },
        false);
    assertEquals(64, calls.stream().mapToInt(List::size).filter(size -> size <= 4).sum());
  }

  @Test
  void eachBatchHasOneGroup() {
    sendGroups("a", "b", "c");
    jobs.sendMany(List.of("none", "none"));
    drainBatches(SHORT, (data, all) -> null, true);
    assertEquals(14, calls.stream().mapToInt(List::size).sum());
    calls.forEach(call -> assertEquals(1, Set.copyOf(call).size(), call::toString));
    assertTrue(calls.size() < 14);
    assertFails(
        Invalid.class, () -> worker.add(jobs, (d, job) -> d, WorkOptions::byGroup), "batch");
  }

  @Test
  void groupsThatFillTheWorkerDoNotWait() throws InterruptedException {
    IntStream.range(0, 100).forEach(i -> jobs.send("a", o -> o.group("group-" + i)));
    BatchHandler<String> handler = (data, all) -> List.of("" + runs.incrementAndGet());
    worker.addBatch(jobs, 4, Duration.ofMinutes(1), handler, WorkOptions::byGroup).start();
    until("most groups have run", () -> runs.get() > 80);
  }

  @Test
  void pauseOfMixedGroupsIsLoggedOnce() {
    sendGroups("a", "b");
    Logger logger = Logger.getLogger("fastqueue");
    logger.setFilter(line -> !line.getLevel().equals(Level.INFO) || events.add(line.getMessage()));
    try {
      drainBatches(
          Duration.ofMillis(200),
          (data, all) -> {
            throw new RetryAfter(Duration.ofHours(1)).pauseGroup();
          },
          false);
    } finally {
      logger.setFilter(null);
    }
    assertEquals(1, events.size());
    assertContains(events.get(0), " in jobs pauses the group ", " for 3600 s");
  }

  @Test
  void pauseOfMixedGroupsSeparatesTheLaterBatches() throws InterruptedException {
    sendGroups("a", "b");
    BatchHandler<String> handler =
        (data, all) -> {
          if (data.contains("a")) {
            throw new RetryAfter(Duration.ofSeconds(1)).pauseGroup();
          }
          runs.addAndGet(data.size());
          return null;
        };
    worker.addBatch(jobs, 8, Duration.ofMillis(200), handler, o -> {}).start();
    until("the group without a limit is done", () -> runs.get() == 4);
  }
}
