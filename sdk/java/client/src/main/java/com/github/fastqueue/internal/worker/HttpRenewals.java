package com.github.fastqueue.internal.worker;

import static com.github.fastqueue.internal.worker.IsolationGate.GATE;

import com.github.fastqueue.internal.http.QueueRef;
import com.github.fastqueue.internal.http.Request;
import com.github.fastqueue.internal.http.RetryingCall;
import com.github.fastqueue.internal.stream.EventLoop;
import com.github.fastqueue.internal.stream.StreamSession;
import com.github.fastqueue.internal.util.Clock;
import com.github.fastqueue.internal.util.Errors;
import com.github.fastqueue.internal.util.Fields;
import com.github.fastqueue.internal.util.Threads;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;

/**
 * Renews the leases of one queue with HTTP requests while the worker has no stream.
 *
 * <p>The JDK completes the handshake of a WebSocket in the common ForkJoin pool. A job with a long
 * parallel stream can therefore keep its worker from reconnecting, although the nodes respond. The
 * monitor of {@link IsolationGate} guards the fields.
 */
final class HttpRenewals {
  private static final int MAX_BATCH = 1000;

  private final QueueRef<?, ?> queue;
  private final int visibility;
  private final EventLoop loop;
  private final StreamSession session;
  private final Consumer<Lease> lost;
  private final Set<Lease> leases = new HashSet<>();
  private double nextRound = Clock.LONG_AGO; // NEVER while a request is under way

  HttpRenewals(
      QueueRef<?, ?> queue,
      int visibility,
      EventLoop loop,
      StreamSession session,
      Consumer<Lease> lost) {
    this.queue = queue;
    this.visibility = visibility;
    this.loop = loop;
    this.session = session;
    this.lost = lost;
  }

  /** Watches a job from its start until its delete or return has a result. */
  void add(Lease lease) {
    leases.add(lease);
  }

  void remove(Lease lease) {
    leases.remove(lease);
  }

  /** Renews the leases of which half is over. Only the loop calls it. */
  void check(double now) {
    if (now < nextRound || !session.needsConnection()) {
      return;
    }
    List<Lease> due =
        leases.stream()
            .filter(lease -> now > lease.leased + visibility / 2.0)
            .limit(MAX_BATCH)
            .toList();
    if (!due.isEmpty()) {
      nextRound = Clock.NEVER;
      var response =
          CompletableFuture.supplyAsync(
              () -> send(due), task -> Threads.start("renewals", loop.guarded(task)));
      loop.when(response, (fields, error) -> finish(due, now, fields));
    }
  }

  /** Bypasses the client's limit on parallel calls, which the application can use up. */
  private Fields send(List<Lease> due) {
    var entries = new ArrayList<Map<String, Object>>();
    for (Lease lease : due) {
      String id = String.valueOf(entries.size());
      String receipt = lease.job.message.text("ReceiptHandle");
      entries.add(Map.of("Id", id, "ReceiptHandle", receipt, "VisibilityTimeout", visibility));
    }
    var body = Map.of("Action", "ChangeMessageVisibilityBatch", "Entries", entries);
    var request = new Request("POST", queue.path(), body, Request.Effect.REPEATABLE, "Successful");
    double deadline = Clock.now() + visibility / 10.0;
    return new RetryingCall(queue.api, request.waiting(0, deadline).withoutRetry()).run();
  }

  /** The response is null after an error, which the session's own log already explains. */
  private void finish(List<Lease> due, double asked, Fields response) {
    synchronized (GATE) {
      boolean hasMore = response != null && due.size() == MAX_BATCH;
      nextRound = hasMore ? asked : asked + visibility / 10.0;
      if (response == null) {
        return;
      }
      for (Fields entry : response.list("Successful")) {
        Lease lease = due.get(entry.count("Id"));
        lease.leased = Math.max(lease.leased, asked);
        session.keepWritesUntil(asked + visibility);
      }
      for (Fields entry : response.list("Failed")) {
        Lease lease = due.get(entry.count("Id"));
        if (LeaseOperations.isGone(Errors.ofEntry(entry)) && leases.remove(lease)) {
          lost.accept(lease);
        }
      }
    }
  }
}
