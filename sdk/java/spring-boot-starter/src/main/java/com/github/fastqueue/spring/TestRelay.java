package com.github.fastqueue.spring;

import com.github.fastqueue.FastQueue;
import com.github.fastqueue.FastQueueException;
import com.github.fastqueue.SendOptions;
import com.github.fastqueue.TestNode;
import java.lang.System.Logger.Level;
import java.time.Duration;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import org.springframework.beans.factory.ObjectProvider;
import org.springframework.beans.factory.SmartInitializingSingleton;
import org.springframework.scheduling.concurrent.CustomizableThreadFactory;

/**
 * The relay of {@link AutoConfigureTestRelay}. It has no stereotype, so no component scan finds it.
 */
final class TestRelay implements SmartInitializingSingleton, AutoCloseable {
  private static final System.Logger LOG = System.getLogger("fastqueue");
  private static final int POLL_MILLIS = 100;

  private final FastQueue client;
  private final ObjectProvider<FastQueueOutbox> outboxes;
  private final Map<OutboxTable, Map<UUID, OutboxTable.Row>> unsent = new ConcurrentHashMap<>();
  private final ScheduledExecutorService timer;
  private String lastError = "";

  TestRelay(TestNode node, ObjectProvider<FastQueueOutbox> outboxes) {
    this.client = node.client();
    this.outboxes = outboxes;
    var threads = new CustomizableThreadFactory("fastqueue-test-relay-");
    threads.setDaemon(true);
    timer = Executors.newSingleThreadScheduledExecutor(threads);
  }

  @Override
  @SuppressWarnings("FutureReturnValueIgnored") // the task logs its own errors
  public void afterSingletonsInstantiated() {
    outboxes.forEach(outbox -> outbox.observe(this::inserted));
    timer.scheduleWithFixedDelay(
        () -> unsent.forEach(this::relay), 0, POLL_MILLIS, TimeUnit.MILLISECONDS);
  }

  @Override
  public void close() {
    timer.shutdownNow();
  }

  private void inserted(OutboxTable.Row row) {
    unsent.computeIfAbsent(row.table(), table -> new ConcurrentHashMap<>()).put(row.id(), row);
  }

  private void relay(OutboxTable table, Map<UUID, OutboxTable.Row> rows) {
    if (rows.isEmpty()) {
      return;
    }
    try {
      for (UUID id : table.waiting(rows.keySet())) {
        OutboxTable.Row row = rows.get(id);
        send(row);
        rows.remove(id, row);
      }
    } catch (RuntimeException e) {
      if (!timer.isShutdown() && !lastError.equals(e.getClass().getName())) {
        LOG.log(Level.WARNING, "The test relay will try again: " + e);
      }
      lastError = e.getClass().getName();
    }
  }

  private void send(OutboxTable.Row row) {
    try {
      String body = (String) row.fields().get("MessageBody");
      client.textQueue(row.queue()).send(body, options -> configure(options, row));
      row.table().delete(row.id());
    } catch (FastQueueException.NotFound | FastQueueException.Invalid e) {
      LOG.log(Level.ERROR, "The test node has rejected a row of the outbox: " + e.getMessage());
      row.table().reject(row.id(), e.code() + ": " + e.getMessage());
    }
  }

  private static void configure(SendOptions options, OutboxTable.Row row) {
    Map<String, Object> fields = row.fields();
    options.key(row.id().toString()).group((String) fields.get("MessageGroupId"));
    if (fields.get("Priority") instanceof Integer priority) {
      options.priority(priority);
    }
    if (fields.get("DelaySeconds") instanceof Long seconds) {
      options.delay(Duration.ofSeconds(seconds));
    }
    if (fields.get("MessageAttributes") instanceof Map<?, ?> attributes) {
      attributes.forEach((name, value) -> options.attribute((String) name, (String) value));
    }
  }
}
