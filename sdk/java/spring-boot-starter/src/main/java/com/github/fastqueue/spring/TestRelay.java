package com.github.fastqueue.spring;

import com.github.fastqueue.FastQueueException;
import com.github.fastqueue.Framework;
import com.github.fastqueue.TestNode;
import java.lang.System.Logger.Level;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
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
  private record JobKey(String queue, String key) {
    static JobKey of(OutboxTable.Row row) {
      return new JobKey(row.queue(), row.key());
    }
  }

  private static final int POLL_MILLIS = 100;
  private static final Set<String> FINAL_CODES =
      Set.of("message_not_found", "stop_too_late", "compensations_held");

  private final RowRequests requests;
  private final ObjectProvider<FastQueueOutbox> outboxes;
  private final Map<OutboxTable, Map<UUID, OutboxTable.Row>> unsent = new ConcurrentHashMap<>();
  private final ScheduledExecutorService timer;

  // Only the timer's thread uses these.
  private final Map<JobKey, UUID> rejectedSends = new HashMap<>();
  private final Set<Class<?>> loggedErrors = new HashSet<>();

  TestRelay(TestNode node, ObjectProvider<FastQueueOutbox> outboxes) {
    this.requests = new RowRequests(node);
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
    Set<JobKey> blocked = new HashSet<>(); // their later rows must not overtake one that waits
    try {
      for (UUID id : table.waiting(rows.keySet())) {
        OutboxTable.Row row = rows.get(id);
        if (!blocked.contains(JobKey.of(row)) && finish(row)) {
          rows.remove(id, row);
        } else {
          blocked.add(JobKey.of(row));
        }
      }
    } catch (RuntimeException e) {
      warnOfRetry(e);
    }
  }

  /** Deletes or rejects a row. Returns false if its key must wait, and throws if all rows must. */
  private boolean finish(OutboxTable.Row row) {
    try {
      if (row.action() == null) {
        requests.send(row);
      } else if (followsRejectedSend(row)) {
        reject(row, "invalid: an earlier row has not sent the job");
        return true;
      } else {
        requests.act(row);
      }
      row.table().delete(row.id());
    } catch (FastQueueException e) {
      if (isFinal(e, row)) {
        reject(row, e.code() + ": " + e.getMessage());
      } else if (concernsOneKey(e, row)) {
        warnOfRetry(e);
        return false;
      } else {
        throw e;
      }
    }
    return true;
  }

  /** Like {@code fastqueue relay}, this lets a row with options wait for its queue. */
  private static boolean isFinal(FastQueueException error, OutboxTable.Row row) {
    return error instanceof FastQueueException.Invalid
        || FINAL_CODES.contains(error.code())
        || (error instanceof FastQueueException.NotFound && row.options().isEmpty());
  }

  private static boolean concernsOneKey(FastQueueException error, OutboxTable.Row row) {
    boolean isSignal = row.action() != null || "signal".equals(row.options().get("IfExists"));
    return error instanceof FastQueueException.NotFound
        || error instanceof FastQueueException.Conflict
        || (error instanceof FastQueueException.QueueFull && isSignal);
  }

  /**
   * Such an action could reach an older job with the key, and a retry of the send alone would start
   * a job that was meant to be cancelled.
   */
  private boolean followsRejectedSend(OutboxTable.Row row) {
    UUID send = rejectedSends.get(JobKey.of(row));
    return send != null && row.table().has(send);
  }

  private void reject(OutboxTable.Row row, String error) {
    Framework.log(Level.ERROR, "The test node has rejected a row of the outbox: " + error);
    row.table().reject(row.id(), error);
    if (row.action() == null) {
      rejectedSends.put(JobKey.of(row), row.id());
    }
  }

  private void warnOfRetry(RuntimeException error) {
    if (!timer.isShutdown() && loggedErrors.add(error.getClass())) {
      Framework.log(Level.WARNING, "The test relay will try again: " + error);
    }
  }
}
