package com.github.fastqueue.spring;

import com.github.fastqueue.Framework;
import java.lang.System.Logger.Level;
import java.util.List;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import org.springframework.scheduling.concurrent.CustomizableThreadFactory;

/** Warns if no relay sends the rows of an outbox. It follows one row at a time, with one query. */
final class RelayWatch implements AutoCloseable {
  private final int patienceSeconds;
  private final String advice;
  private final AtomicBoolean isFollowing = new AtomicBoolean();
  private final ScheduledExecutorService timer;

  RelayWatch(boolean hasTestNode) {
    patienceSeconds = hasTestNode ? 3 : 60;
    advice =
        "Check that \"fastqueue relay\" runs"
            + (hasTestNode ? ", or add @AutoConfigureTestRelay to the test." : ".");
    var threads = new CustomizableThreadFactory("fastqueue-relay-watch-");
    threads.setDaemon(true);
    timer = new ScheduledThreadPoolExecutor(1, threads, new ThreadPoolExecutor.DiscardPolicy());
  }

  @SuppressWarnings("FutureReturnValueIgnored") // the task logs its own error
  void inserted(OutboxTable.Row row) {
    if (!isFollowing.getAndSet(true)) {
      timer.schedule(() -> check(row), patienceSeconds, TimeUnit.SECONDS);
    }
  }

  @Override
  public void close() {
    timer.shutdownNow();
  }

  /** An error ends the watch, because the application may lack the permission to read the table. */
  private void check(OutboxTable.Row row) {
    try {
      if (!row.table().waiting(List.of(row.id())).isEmpty()) {
        Framework.log(
            Level.WARNING,
            "A job for the queue %s is still in the outbox %s after %s seconds. %s"
                .formatted(row.queue(), row.table().quotedName(), patienceSeconds, advice));
      }
      isFollowing.set(false);
    } catch (RuntimeException e) {
      Framework.log(Level.DEBUG, "Cannot check whether a relay sends the rows of the outbox: " + e);
    }
  }
}
