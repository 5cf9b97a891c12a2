package com.github.fastqueue.internal.stream;

import com.github.fastqueue.FastQueueException;
import com.github.fastqueue.internal.http.ClientSettings;
import com.github.fastqueue.internal.http.ConnectRace;
import com.github.fastqueue.internal.util.Clock;
import com.github.fastqueue.internal.util.Errors;
import com.github.fastqueue.internal.util.Threads;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.UUID;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;

/** Chooses the node of a stream. Each search has a thread, which a cancel of its future ends. */
final class Dialer {
  private static final int EXTRA_ATTEMPTS = 3; // a load balancer can choose a silent node again

  /** Whether a node or a proxy has ever responded. */
  volatile boolean hasResponse;

  private final ClientSettings settings;
  private final EventLoop loop;
  private final String session = UUID.randomUUID().toString();
  private volatile int next; // the node after that of the latest connection

  Dialer(ClientSettings settings, EventLoop loop) {
    this.settings = settings;
    this.loop = loop;
  }

  /** Ends a search, or its connection. */
  static void discard(CompletableFuture<StreamSocket> search) {
    if (search != null && !search.cancel(false) && !search.isCompletedExceptionally()) {
      search.join().abort();
    }
  }

  /**
   * Tries each node, once or until it succeeds. Each begins a moment after the one before, and
   * further attempts begin after each step.
   */
  @SuppressWarnings("FutureReturnValueIgnored") // the callback cannot fail
  CompletableFuture<StreamSocket> dial(double step, boolean untilSuccess) {
    var result = new CompletableFuture<StreamSocket>();
    Runnable task =
        () -> {
          try {
            StreamSocket socket = untilSuccess ? search(step) : tryEachNode(step);
            if (!result.complete(socket)) {
              socket.abort();
            }
          } catch (InterruptedException | RuntimeException e) {
            result.completeExceptionally(e);
          }
        };
    Thread thread = Threads.start("dialer", loop.guarded(task));
    result.whenComplete((socket, error) -> thread.interrupt());
    return result;
  }

  private StreamSocket search(double step) throws InterruptedException {
    while (true) {
      try {
        return tryEachNode(step);
      } catch (FastQueueException e) {
        Clock.sleep(step);
      }
    }
  }

  private StreamSocket tryEachNode(double step) throws InterruptedException {
    int size = settings.addresses.size();
    var attempts = new HashMap<StreamSocket, Integer>();
    var results = new LinkedBlockingQueue<StreamSocket>();
    var errors = new ArrayList<FastQueueException>();
    double lastBegin = Clock.now();
    try {
      for (StreamSocket ended = null; !attempts.isEmpty() || errors.size() < size; ) {
        int begun = attempts.size() + errors.size();
        if (begun < size + (ended == null ? EXTRA_ATTEMPTS : 0)) {
          attempts.put(attempt((next + begun) % size, results), (next + begun) % size);
          lastBegin = Clock.now();
        }
        double wait = begun + 1 < size ? Math.min(step, ConnectRace.STEP) : step;
        ended =
            results.poll(Clock.nanos(Math.min(wait, 2 * settings.timeout)), TimeUnit.NANOSECONDS);
        if (ended == null && Clock.now() > lastBegin + 2 * settings.timeout) {
          // Each attempt has a timeout, but a full heap can swallow the callback that reports it.
          throw Errors.noResponse("No attempt to connect has ended in time.");
        }
        if (ended == null) {
          continue;
        }
        int node = attempts.remove(ended);
        if (!ended.opened.isCompletedExceptionally()) {
          hasResponse = true;
          next = node + 1;
          return ended;
        }
        FastQueueException error = ended.ended.join();
        hasResponse |= error.status() > 0;
        if (!(error instanceof FastQueueException.Auth)) {
          errors.add(error);
        } else if (settings.credential.authorization().equals(ended.authorization)) {
          throw error;
        } else { // its file has just changed
          attempts.put(attempt(node, results), node);
        }
      }
      throw Errors.clearest(errors);
    } finally {
      attempts.keySet().forEach(StreamSocket::abort);
    }
  }

  @SuppressWarnings("FutureReturnValueIgnored") // the callback cannot fail
  private StreamSocket attempt(int node, BlockingQueue<StreamSocket> results) {

    var socket =
        new StreamSocket(settings.addresses.get(node), settings.credential.authorization());
    socket.open(settings, session);
    socket.opened.whenComplete((first, error) -> results.add(socket));
    return socket;
  }
}
