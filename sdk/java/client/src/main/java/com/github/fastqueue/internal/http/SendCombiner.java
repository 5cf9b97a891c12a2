package com.github.fastqueue.internal.http;

import static com.github.fastqueue.internal.Access.ERRORS;

import com.github.fastqueue.FastQueueException;
import com.github.fastqueue.internal.http.SendRequest.Result;
import com.github.fastqueue.internal.util.Errors;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;

/**
 * Lets sends that overlap share a request, which costs far more than a message. sdk/producers.md
 * has the rule.
 *
 * <p>The first caller of a batch makes the request in its own thread. If it is interrupted, the
 * next caller continues that request. The monitor of the combiner guards all lines and the callers
 * of each batch.
 */
public final class SendCombiner {
  private static final int FREE_REQUESTS = 4;
  private static final int MAX_SENDS = 100;
  private static final int MAX_SEND_BYTES = 16 << 10;
  // JSON can need six bytes for one, and many proxies take only 1 MB.
  private static final int MAX_BATCH_BYTES = 120 << 10;

  /** A queue at one address. A client that leaves a frozen node also leaves the line there. */
  private record Target(int node, String path) {}

  private static final class Line {
    final Deque<Send> waiting = new ArrayDeque<>();
    int requests;
    int sendsInFlight;
  }

  private static final class Send {
    final Target target;
    final OutgoingMessage message;
    // Opens when the send must make a request, or when its batch has ended.
    final CountDownLatch turn = new CountDownLatch(1);
    Batch batch;
    int position;

    Send(Target target, OutgoingMessage message) {
      this.target = target;
      this.message = message;
    }
  }

  private static final class Batch {
    final List<OutgoingMessage> messages = new ArrayList<>();
    // The sends that still wait. The first one owns the following fields, until the batch ends.
    final Deque<Send> callers = new ArrayDeque<>();
    SendRequest request;
    List<Result> results;
    Throwable error;
  }

  /** How long a send stays in its line, because the requests before it may hang. */
  public long longestWaitMillis = 250;

  private final ApiClient api;
  private final Map<Target, Line> lines = new HashMap<>();

  public SendCombiner(ApiClient api) {
    this.api = api;
  }

  /** Returns the result that a request with only this message would get. */
  public Result send(String path, OutgoingMessage message) {
    // A shared request outlives an interrupted send, which could then replace a newer job.
    boolean canShare = message.size() <= MAX_SEND_BYTES && !message.replaces();
    Result shared = null;
    if (canShare && !Thread.currentThread().isInterrupted()) {
      shared = share(new Send(new Target(api.node.get(), path), message));
    }
    return shared != null ? shared : new SendRequest(api, path, List.of(message)).run().get(0);
  }

  /** Returns null if nothing is stored, and the send needs a request of its own. */
  private Result share(Send send) {
    join(send);
    try {
      while (!send.turn.await(longestWaitMillis, TimeUnit.MILLISECONDS)) {
        if (!endWait(send)) {
          send.turn.await();
        }
      }
    } catch (InterruptedException e) { // the caller has given up, maybe on a frozen node
      api.leaveNode(send.target.node());
      throw ERRORS.inDoubt(Errors.interrupted(e), abandon(send));
    }
    Batch batch = send.batch;
    if (batch == null) {
      return null;
    }
    if (batch.results == null && batch.error == null) {
      makeRequest(send, batch);
    }
    return batch.results != null ? batch.results.get(send.position) : shareOfError(batch.error);
  }

  private void makeRequest(Send send, Batch batch) {
    boolean isShared = batch.messages.size() > 1;
    try {
      if (batch.request == null) {
        batch.request = new SendRequest(api, send.target.path(), batch.messages);
        if (isShared) {
          batch.request.share();
        }
      }
      batch.results = batch.request.run();
    } catch (FastQueueException e) {
      if (!isShared || e.code().equals("interrupted")) {
        abandon(send);
        throw ERRORS.inDoubt(e, isShared || Errors.isInDoubt(e));
      }
      batch.error = e;
    } catch (RuntimeException | Error e) {
      batch.error = e;
      finish(send.target, batch);
      throw e;
    }
    finish(send.target, batch);
  }

  /** One message can cause the rejection of a request, and the others must not get its error. */
  private static Result shareOfError(Throwable cause) {
    if (cause instanceof FastQueueException error) {
      boolean isFinal = error.status() > 0 && !(error instanceof FastQueueException.Unavailable);
      // Every node rejects invalid content, so no attempt has stored it.
      if (isFinal && (!Errors.isInDoubt(error) || error.code().equals("invalid"))) {
        return null;
      }
      boolean isOfContent =
          error instanceof FastQueueException.Invalid
              || error instanceof FastQueueException.Upgrade;
      if (!isFinal || !isOfContent) {
        throw Errors.copy(error);
      }
    }
    FastQueueException unconfirmed =
        Errors.noResponse("No node has confirmed the request that this send shared with others.");
    unconfirmed.initCause(cause);
    throw ERRORS.inDoubt(unconfirmed, true);
  }

  private synchronized void join(Send send) {
    Line line = lines.computeIfAbsent(send.target, target -> new Line());
    line.waiting.add(send);
    advance(line, false);
  }

  /** Lets the line of a send leave. Returns false if the send has already left it. */
  private synchronized boolean endWait(Send send) {
    boolean isInLine = send.batch == null && send.turn.getCount() > 0;
    if (isInLine) {
      advance(lines.get(send.target), true);
    }
    return isInLine;
  }

  /** Ends a send before its batch, and reports whether it is part of one. */
  private synchronized boolean abandon(Send send) {
    Batch batch = send.batch;
    if (batch == null) {
      if (send.turn.getCount() > 0) {
        lines.get(send.target).waiting.remove(send);
      }
      return false;
    }
    if (batch.callers.remove(send)) {
      if (batch.callers.isEmpty()) {
        finish(send.target, batch);
      } else {
        batch.callers.getFirst().turn.countDown();
      }
    }
    return true;
  }

  private synchronized void finish(Target target, Batch batch) {
    wakeAll(batch.callers);
    Line line = lines.get(target);
    line.requests--;
    line.sendsInFlight -= batch.messages.size();
    if (!api.hearsNode) {
      wakeAll(line.waiting); // the lane of calls limits how long they wait in an outage
    }
    advance(line, false);
    if (line.requests == 0) {
      lines.remove(target);
    }
  }

  private void advance(Line line, boolean isOverdue) {
    boolean hearsNode = api.hearsNode;
    while (!line.waiting.isEmpty()) {
      boolean isFree = line.requests < (hearsNode ? FREE_REQUESTS : ApiClient.LANE_WIDTH);
      boolean isCrowded =
          hearsNode && line.waiting.size() >= Math.min(line.sendsInFlight, MAX_SENDS);
      if (!isFree && !isCrowded && !(hearsNode && isOverdue)) {
        return;
      }
      Batch batch = takeBatch(line.waiting, hearsNode ? MAX_SENDS : 1);
      line.requests++;
      line.sendsInFlight += batch.messages.size();
      batch.callers.getFirst().turn.countDown();
    }
  }

  private static Batch takeBatch(Deque<Send> waiting, int limit) {
    var batch = new Batch();
    int bytes = 0;
    while (!waiting.isEmpty() && batch.messages.size() < limit) {
      bytes += waiting.getFirst().message.size();
      if (bytes > MAX_BATCH_BYTES) {
        break;
      }
      Send send = waiting.removeFirst();
      send.batch = batch;
      send.position = batch.messages.size();
      batch.messages.add(send.message);
      batch.callers.add(send);
    }
    return batch;
  }

  private static void wakeAll(Deque<Send> sends) {
    while (!sends.isEmpty()) {
      sends.removeFirst().turn.countDown();
    }
  }
}
