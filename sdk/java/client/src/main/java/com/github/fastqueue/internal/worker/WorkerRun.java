package com.github.fastqueue.internal.worker;

import static com.github.fastqueue.internal.worker.IsolationGate.GATE;

import com.github.fastqueue.FastQueueException;
import com.github.fastqueue.Worker;
import com.github.fastqueue.internal.http.ClientSettings;
import com.github.fastqueue.internal.http.QueueRef;
import com.github.fastqueue.internal.run.BatchHandlerRunner;
import com.github.fastqueue.internal.run.HandlerRunner;
import com.github.fastqueue.internal.stream.EventLoop;
import com.github.fastqueue.internal.stream.StreamSession;
import com.github.fastqueue.internal.util.Clock;
import com.github.fastqueue.internal.util.Errors;
import com.github.fastqueue.internal.util.Log;
import com.github.fastqueue.internal.util.Threads;
import java.io.IOException;
import java.net.InetAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/**
 * The one run of a {@link Worker}, from its start to the end of its graceful shutdown. The thread
 * of its {@link EventLoop} owns the state.
 */
public final class WorkerRun {
  /** Seconds between two checks, and the time for which a worker fetches jobs ahead. */
  static final double TICK = 0.1;

  /** Names this process for operators. */
  static final String PROCESS =
      WorkerName.of(
          hostName(),
          ProcessHandle.current().pid(),
          System.getenv().getOrDefault("FASTQUEUE_RELEASE", ""));

  private static final double UNSUBSCRIBE_TIME = 2; // for the jobs on their way, to return them

  /** Either handling or batch is null. */
  public record Assignment(
      QueueRef<?, ?> queue,
      HandlerRunner<?, ?> handling,
      BatchHandlerRunner<?> batch,
      WorkSettings options) {}

  public final CompletableFuture<Void> ended = new CompletableFuture<>();

  /** Completes when a node has accepted each queue, or else like {@link #ended}. */
  public final CompletableFuture<Void> confirmed = new CompletableFuture<>();

  final EventLoop loop = new EventLoop(this::end);

  private final List<StreamSession> sessions = new ArrayList<>();
  private final List<QueueSlots> slots = new ArrayList<>();
  private volatile double stopped = Clock.NEVER;
  private volatile double hurried = Clock.NEVER;
  private double idle = Clock.NEVER; // when the last job has ended after the stop
  private double confirmBy = Clock.NEVER;
  private double patience = 3; // for the last results
  private FastQueueException error;
  private Thread untilEmpty;
  private volatile boolean endsWhenEmpty;

  /** Without shared slots, their number is 0. */
  public void start(
      List<Assignment> assignments, int shared, boolean takesTurns, boolean endsWhenEmpty) {
    SharedSlots share =
        shared == 0
            ? null
            : new SharedSlots(
                shared, takesTurns, loop, () -> sessions.forEach(StreamSession::wake));
    this.endsWhenEmpty = endsWhenEmpty;
    var latest = new HashMap<ClientSettings, StreamSession>();
    for (Assignment one : assignments) {
      ClientSettings settings = one.queue().api.settings;
      StreamSession session = latest.get(settings);
      if (session == null || session.subscribers.size() == StreamSession.MAX_SUBSCRIBERS) {
        session = new StreamSession(settings, loop, this::fail);
        latest.put(settings, session);
        sessions.add(session);
      }
      int own = one.options().concurrency;
      boolean shares = share != null && one.batch() == null;
      int concurrency = !shares ? Math.max(own, 1) : own == 0 ? shared : Math.min(own, shared);
      var added = new QueueSlots(this, session, shares ? share : null, one, concurrency);
      session.add(added, one.options().visibility);
      slots.add(added);
      patience = Math.max(patience, settings.timeout);
      if (shares) {
        share.add(added);
      }
    }
    synchronized (GATE) {
      GATE.members.addAll(slots);
    }
    loop.execute(() -> {
      sessions.forEach(StreamSession::connect);
      if (endsWhenEmpty) {
        untilEmpty = Threads.start("until-empty", new UntilEmpty(this, slots));
      }
      tick();
    });
    loop.start();
  }

  /** Ends the worker if only a proxy responds, or a node without a leader. */
  public void expectConfirmation() {
    double retryTimeout =
        slots.stream().mapToDouble(one -> one.queue.api.settings.retryTimeout).max().orElse(0);
    loop.execute(() -> confirmBy = Clock.now() + patience + retryTimeout);
  }

  public synchronized void stop(boolean hurry) {
    stopped = Math.min(stopped, Clock.now());
    if (hurry) {
      hurried = Math.min(hurried, Clock.now());
    }
  }

  boolean endsWhenEmpty() {
    return endsWhenEmpty;
  }

  boolean isStopped() {
    return stopped < Clock.NEVER;
  }

  public boolean isConnected() {
    return sessions.stream().allMatch(StreamSession::isConnected);
  }

  /** Any thread can call it. */
  public void fail(FastQueueException cause) {
    loop.execute(() -> {
      if (error == null) { // nobody may be waiting for a worker in the background
        Log.error("The worker stops: " + cause.getMessage());
        error = cause;
      }
      stop(false);
    });
  }

  /** Waits for a result from the loop. Returns false if the worker has ended first. */
  boolean await(CompletableFuture<?> result) {
    while (!result.isDone() && !ended.isDone()) { // a callback on "ended" for each step would leak
      result.copy().completeOnTimeout(null, 1, TimeUnit.SECONDS).join();
    }
    return result.isDone();
  }

  private void tick() {
    double now = Clock.now();
    double lastDrain = 0;
    sessions.forEach(session -> session.check(now));
    for (QueueSlots one : slots) {
      double drained = Math.min(stopped + one.options.drainTime, hurried);
      if (now >= stopped) {
        windDown(one, now, drained);
      }
      lastDrain = Math.max(lastDrain, drained);
      one.tick(now);
    }
    if (!confirmed.isDone() && error == null && slots.stream().allMatch(one -> one.isConfirmed)) {
      confirmed.complete(null);
    } else if (!confirmed.isDone() && now > confirmBy) {
      fail(
          Errors.noResponse(
              "No node has accepted the worker in time. Check the cluster and the proxy at FASTQUEUE_URL."));
    }
    if (now >= stopped && hasSettled(now, lastDrain)) {
      end(error);
    } else {
      loop.after(TICK, this::tick);
    }
  }

  private void windDown(QueueSlots one, double now, double drained) {
    long awaited = 0;
    synchronized (GATE) {
      if (one.wantsJobs()) {
        one.stop();
        awaited = one.unfinished();
      }
      if (now >= drained) {
        one.drain(drained);
      }
    }
    if (awaited > 0) {
      Log.warn(
          "Stopping: waiting up to "
              + Math.round(one.options.drainTime)
              + " s for "
              + awaited
              + " jobs in "
              + one.queue.name());
    }
  }

  /** Reports whether all messages are settled, or no node has responded in time. */
  private boolean hasSettled(double now, double lastDrain) {
    int held;
    synchronized (GATE) {
      held = slots.stream().mapToInt(one -> one.held).sum();
      if (slots.stream().allMatch(one -> one.unfinished() == 0)) {
        idle = Math.min(idle, now);
      }
    }
    if (held == 0
        && (now >= stopped + UNSUBSCRIBE_TIME
            || sessions.stream().noneMatch(StreamSession::isSubscribed))) {
      return true;
    }
    boolean isLate = now > Math.min(idle, lastDrain) + patience;
    if (isLate) {
      Log.warn(
          "No node has confirmed the end of "
              + held
              + " jobs. They can run again when their leases expire");
    }
    return isLate;
  }

  private void end(Throwable cause) {
    try {
      stop(false);
      if (untilEmpty != null) {
        untilEmpty.interrupt();
      }
      synchronized (GATE) {
        slots.forEach(QueueSlots::close);
      }
      sessions.forEach(StreamSession::close);
      if (cause != null && !cause.equals(error)) {
        Log.error("The worker has crashed", cause);
      }
    } finally {
      loop.close();
      if (cause == null) {
        ended.complete(null);
        confirmed.complete(null);
      } else {
        ended.completeExceptionally(cause);
        confirmed.completeExceptionally(cause);
      }
    }
  }

  /** A lookup in the DNS can take seconds, so it comes last. */
  private static String hostName() {
    try {
      Path file = Path.of("/proc/sys/kernel/hostname");
      return Files.exists(file)
          ? Files.readString(file).strip()
          : InetAddress.getLocalHost().getHostName();
    } catch (IOException e) {
      return "unknown";
    }
  }
}
