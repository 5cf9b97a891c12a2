package com.github.fastqueue.internal.http;

import com.github.fastqueue.FastQueueException;
import com.github.fastqueue.internal.util.Clock;
import com.github.fastqueue.internal.util.Errors;
import com.github.fastqueue.internal.util.Log;
import com.github.fastqueue.internal.util.Threads;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.UUID;

/**
 * Sends the jobs of committed transactions to one queue. Their callers can no longer react to an
 * error, so a thread repeats each send that the cluster cannot take now, and later sends line up
 * behind it. The monitor guards the line.
 */
public final class CommittedSends {
  private static final int MAX_JOBS = 10_000;
  private static final int MAX_BYTES = 32 << 20;
  private static final double PAUSE_SECONDS = 1;

  private final QueueRef<?, ?> queue;
  private final Deque<Send> line = new ArrayDeque<>();
  private long bytes;

  public CommittedSends(QueueRef<?, ?> queue) {
    this.queue = queue;
  }

  /** Call it before the commit, while an error can still undo the transaction. */
  public synchronized void checkRoom() {
    if (line.size() >= MAX_JOBS || bytes >= MAX_BYTES) {
      throw Errors.noResponse(
          "%s jobs of sendOnCommit still wait for the %s, so it takes no more. Try again later."
              .formatted(line.size(), queue));
    }
  }

  public void send(OutgoingMessage message) {
    var send = new Send(message);
    if (waiting() == 0 && send.attempt()) {
      return;
    }
    synchronized (this) {
      line.add(send);
      bytes += message.size();
      if (line.size() == 1) {
        Threads.start("send-on-commit", this::sendLine);
      }
    }
  }

  /** Waits until the line is empty, or logs what the process is about to lose. */
  public synchronized void flush(double deadline) {
    try {
      while (!line.isEmpty() && Clock.now() < deadline) {
        wait(100);
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    if (!line.isEmpty()) {
      Log.error(line.size() + " jobs of sendOnCommit have not reached the " + queue);
    }
  }

  private synchronized int waiting() {
    return line.size();
  }

  private void sendLine() {
    for (Send next = advance(false); next != null; ) {
      boolean isOver = next.attempt();
      if (!isOver) {
        Clock.pause(PAUSE_SECONDS);
      }
      next = advance(isOver);
    }
  }

  private synchronized Send advance(boolean isOver) {
    if (isOver) {
      bytes -= line.remove().message.size();
      notifyAll();
    }
    return line.peek();
  }

  private final class Send {
    final OutgoingMessage message;
    private String idempotencyKey = UUID.randomUUID().toString();
    private boolean hasFailed;

    Send(OutgoingMessage message) {
      this.message = message;
    }

    /** Returns false if the send must be repeated. */
    boolean attempt() {
      FastQueueException error = request();
      if (error instanceof FastQueueException.Invalid
          || error instanceof FastQueueException.Conflict) {
        Log.error("The %s has rejected a job of sendOnCommit: %s".formatted(queue, error));
        return true;
      }
      if (error != null && !hasFailed) {
        hasFailed = true;
        Log.warn("A job of sendOnCommit waits for the %s: %s".formatted(queue, error));
      }
      return error == null;
    }

    private FastQueueException request() {
      try {
        var request = new SendRequest(queue.api, queue.path(), List.of(message), idempotencyKey);
        SendRequest.Result result = request.run().get(0);
        if (!result.isInDoubt()) {
          idempotencyKey = UUID.randomUUID().toString(); // the old one may repeat a rejection
        }
        return result.isSuccess() ? null : Errors.ofEntry(result.fields());
      } catch (FastQueueException e) {
        return e;
      }
    }
  }
}
