package com.github.fastqueue.internal.worker;

import static com.github.fastqueue.internal.Access.ERRORS;
import static com.github.fastqueue.internal.worker.IsolationGate.GATE;

import com.github.fastqueue.FastQueueException;
import com.github.fastqueue.internal.http.QueueRef;
import com.github.fastqueue.internal.run.Cancellation;
import com.github.fastqueue.internal.run.DeliveryInfo;
import com.github.fastqueue.internal.run.Ending;
import com.github.fastqueue.internal.run.Flow;
import com.github.fastqueue.internal.run.HandlerRunner;
import com.github.fastqueue.internal.run.JobRun;
import com.github.fastqueue.internal.run.OutputBuffer;
import com.github.fastqueue.internal.stream.EventLoop;
import com.github.fastqueue.internal.stream.StreamConnection;
import com.github.fastqueue.internal.stream.StreamSession;
import com.github.fastqueue.internal.stream.Subscriber;
import com.github.fastqueue.internal.util.Clock;
import com.github.fastqueue.internal.util.Errors;
import com.github.fastqueue.internal.util.Fields;
import com.github.fastqueue.internal.util.Json;
import com.github.fastqueue.internal.util.Log;
import com.github.fastqueue.internal.util.Threads;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.stream.Stream;

/**
 * The jobs that a worker holds for one queue, from their arrival until their messages are deleted
 * or returned. The threads of jobs take and finish them, and the {@link EventLoop} does the rest.
 *
 * <p>The monitor of {@link IsolationGate} guards the fields. Methods that do not enter that monitor
 * need it from their callers.
 */
public final class QueueSlots implements Subscriber {
  static final double LONGEST_AHEAD = 0.8; // seconds; then a job returns for other workers
  private static final double HANG_TIME = 2; // for a job that was told to end
  private static final double IDLE_HEARTBEAT = 20;
  private static final int MAX_BATCH = 1000;

  /** An error that waits for a signal which would explain it. */
  private record Failed(double at, Lease lease, Ending ending) {}

  public final QueueRef<?, ?> queue;
  final PauseRequests pauseRequests;
  final WorkSettings options;
  final int concurrency;

  /** The messages that are not yet deleted, returned or lost. */
  public int held;

  long delivered;

  /** Whether a node has confirmed the right on the queue. Only the loop uses it. */
  boolean isConfirmed;

  private final HandlerRunner<?, ?> handling; // null with batches
  private final BatchCollector batches; // or null
  private final WorkerRun workerRun;
  private final StreamSession session;
  private final SharedSlots share; // or null
  private final LeaseOperations receipts;
  private final WorkerHost saves;
  private final HttpRenewals httpRenewals;
  private final ExecutorService threads;
  final Deque<Lease> waiting = new ArrayDeque<>();
  private final Deque<Lease> confirmed = new ArrayDeque<>(); // last attempts that can begin
  final Set<Lease> running = new LinkedHashSet<>(); // all that have a slot
  private final Deque<Failed> failed = new ArrayDeque<>();
  final Map<Lease, WaitingDelete> deleting = new LinkedHashMap<>(); // without shared slots
  private final Map<JobRun, Integer> lent = new HashMap<>(); // the waiting saves of running jobs
  private final List<Runnable> notes = new ArrayList<>(); // for the log, outside the monitor
  private boolean wantsJobs = true;
  private boolean isDrained;
  private boolean isStarting; // a thread is about to take a job. It wakes the next one
  private boolean isStalled; // no thread has come although slots were free
  int begun; // in this tick
  private int begunBefore;
  private double lastHeartbeat = Clock.now();

  QueueSlots(
      WorkerRun workerRun,
      StreamSession session,
      SharedSlots share,
      WorkerRun.Assignment assignment,
      int concurrency) {
    this.workerRun = workerRun;
    this.session = session;
    this.share = share;
    this.concurrency = concurrency;
    queue = assignment.queue();
    handling = assignment.handling();
    options = assignment.options();
    batches = handling == null ? new BatchCollector(assignment.batch(), this) : null;
    receipts = new LeaseOperations(session, queue.name(), options.visibility);
    pauseRequests = new PauseRequests(this, receipts);
    saves = new WorkerHost(workerRun, receipts, options, this);
    Consumer<Lease> lost = lease -> lose(lease, "it was cancelled or another worker has it");
    httpRenewals = new HttpRenewals(queue, options.visibility, workerRun.loop, session, lost);
    threads =
        Executors.newCachedThreadPool(
            Objects.requireNonNullElseGet(
                options.threadFactory, () -> Threads.factory(queue.name(), true)));
  }

  @Override
  public String subscription() {
    String fields =
        receipts.queue
            + Json.more(
                Map.of(
                    "Worker",
                    WorkerRun.PROCESS,
                    "Slots",
                    batches == null ? concurrency : (concurrency + 1) * batches.handling.size(),
                    "VisibilityTimeout",
                    options.visibility));
    // No slot waits for the result of a plain delete, so the node may hold it.
    return fields + ",\"Steps\":true,\"Patient\":true" + (share == null ? "" : share.fields);
  }

  /** Nothing confirms a subscription, so a heartbeat asks for the right. */
  @Override
  public void connected() {
    if (!isConfirmed) {
      receipts.heartbeat(List.of(), result -> heard(List.of(), result));
    }
  }

  @Override
  public void fail(FastQueueException error) {
    Errors.nameQueue(error, queue.name());
    workerRun.fail(
        error.status() == 403
            ? ERRORS.advise(error, "The worker needs the right \"receive " + queue.name() + "\".")
            : error);
  }

  @Override
  public boolean wantsJobs() {
    return wantsJobs;
  }

  @Override
  public Subscriber.Room room() {
    synchronized (GATE) {
      return share == null ? ownRoom() : share.room(this);
    }
  }

  public Subscriber.Room ownRoom() {
    int free = batches == null ? ownFree() - waiting.size() : batches.room();
    if (isStalled || (GATE.isClosed && GATE.running > 0)) {
      return new Subscriber.Room(Math.min(free, 0), 0);
    }
    return new Subscriber.Room(
        free, deleting.isEmpty() ? Math.min(Math.max(pace() - concurrency, 0), MAX_BATCH) : 0);
  }

  /** Returns how many shared slots the queue uses. */
  int running() {
    return running.size() - lent.size();
  }

  /**
   * Frees a job's shared slot while its save waits, because another queue of the worker may be the
   * full one.
   */
  void lendSharedSlot(JobRun job) {
    synchronized (GATE) {
      if (share != null && running.stream().anyMatch(lease -> lease.job == job)) {
        lent.merge(job, 1, Integer::sum);
        share.free(this);
      }
    }
  }

  /** Waits until the job has a shared slot again, or must end. It comes before new jobs. */
  void reclaimSharedSlot(JobRun job, Runnable pause) {
    synchronized (GATE) {
      if (!lent.remove(job, 1)) {
        lent.computeIfPresent(job, (key, count) -> count - 1);
        return;
      }
      share.returning++;
    }
    while (true) {
      synchronized (GATE) {
        if (share.hasRoomToReturn() || job.cancellation.cause() != null) {
          share.returning--;
          return;
        }
      }
      pause.run();
    }
  }

  /** Returns how many jobs could take a slot of this queue. */
  int ready() {
    return Math.max(Math.min(waiting.size(), ownFree()), 0);
  }

  /** Returns how many jobs begin in a tick. */
  int pace() {
    return Math.max(begun, begunBefore);
  }

  /** Returns when the oldest job with a slot has arrived. */
  double oldest() {
    return running.stream().mapToDouble(lease -> lease.since).min().orElse(Clock.NEVER);
  }

  private int ownFree() {
    return concurrency - running.size() - deleting.size();
  }

  @Override
  public boolean deliver(
      List<Fields> messages, double leased, int maxAttempts, DeliveryInfo delivery) {
    saves.maxAttempts = maxAttempts;
    double now = Clock.now();
    double renewAt = leased + options.visibility / 2.0;
    List<Lease> leases =
        messages.stream()
            .map(message -> new JobRun(queue, message, saves, delivery))
            .map(job -> new Lease(job, now, leased, renewAt))
            .toList();
    synchronized (GATE) {
      held += leases.size();
      delivered += leases.size();
      if (share != null) {
        share.deliver(this, leases.size());
      }
      for (Lease lease : leases) {
        if (lease.isAlone && wantsJobs) {
          addAlone(lease, now);
        } else if (batches != null) {
          batches.add(lease);
        } else {
          waiting.add(lease);
        }
      }
      returnWaiting(wantsJobs ? Clock.LONG_AGO : Clock.NEVER);
      startNext();
    }
    return now <= renewAt;
  }

  /** The job needs no free slot, because all are free when it begins. */
  private void addAlone(Lease lease, double now) {
    String why =
        "must run alone"
            + (lease.isLast ? " in its last attempt" : "")
            + ", because an earlier lease has expired. ";
    boolean isNew = GATE.budget.note(lease.job.id(), now);
    double wait = GATE.closeFor(lease, now);
    if (wait > 0 && GATE.running > 0) {
      note(
          lease,
          why
              + String.format(
                  Locale.ROOT,
                  "No other job begins for up to %.1f s, until the running ones have ended",
                  wait));
    }
    running.add(lease);
    GATE.enterAlone(
        lease,
        now,
        delay -> {
          if (delay == 0) {
            renew(lease);
            if (batches != null) {
              batches.reserve(List.of(lease));
            }
            return;
          }
          if (isNew) {
            note(lease, why + "It waits in the queue while this process has other jobs");
          }
          settle(lease, Ending.NOT_BEGUN.with(Map.of("DelaySeconds", delay)));
        });
  }

  /** Learns that the gate has changed. */
  void resume() {
    startNext();
    session.wake();
  }

  void startNext() {
    if (batches != null) {
      if (pauseRequests.unanswered == 0) {
        batches.start(Clock.now(), workerRun.isStopped());
      }
    } else if (!isStarting && canStart()) {
      threads.execute(workerRun.loop.guarded(this::runJobs));
      isStarting = true;
    }
  }

  private boolean canStart() {
    return !workerRun.isStopped()
        && pauseRequests.unanswered == 0
        && (!confirmed.isEmpty()
            || (!GATE.isClosed && ready() > 0 && (share == null || share.freeFor(this) > 0)));
  }

  /** Runs jobs in this thread until none waits. */
  private void runJobs() {
    Lease lease;
    synchronized (GATE) {
      isStarting = false;
      lease = take();
    }
    while (lease != null) {
      Ending ending;
      try {
        ending = handling.run(lease.job);
      } catch (RuntimeException | Error e) { // such as no memory for the reason
        ending = Ending.failure(e.getClass().getName());
      }
      synchronized (GATE) {
        finish(lease, ending);
        lease = take();
      }
    }
  }

  private Lease take() {
    if (isStalled) {
      isStalled = false;
      session.wake();
    }
    while (canStart()) {
      double now = Clock.now();
      Lease lease = confirmed.poll();
      if (lease == null) {
        lease = waiting.element();
        occupy(lease, now);
        if (lease.isLast) {
          continue;
        }
      }
      if (now > lease.renewAt) { // the process was suspended
        settle(lease, Ending.NOT_BEGUN);
        continue;
      }
      lease.began = now;
      httpRenewals.add(lease);
      begun++;
      startNext();
      return lease;
    }
    return null;
  }

  /** Gives a waiting job its slot, and asks the node to confirm a last attempt. */
  void occupy(Lease lease, double now) {
    waiting.remove(lease);
    running.add(lease);
    GATE.running++;
    if (share != null) {
      share.begin(this, now);
    }
    if (lease.isLast) {
      renew(lease);
    }
  }

  void beginBatch(List<Lease> batch, double now) {
    if (!batch.isEmpty()) {
      batch.forEach(lease -> lease.began = now);
      batch.forEach(httpRenewals::add);
      threads.execute(workerRun.loop.guarded(() -> runBatch(batch)));
      session.wake();
    }
  }

  private void runBatch(List<Lease> batch) {
    var endings = new HashMap<JobRun, Ending>();
    try {
      endings.putAll(batches.handling.run(batch.stream().map(lease -> lease.job).toList()));
    } catch (RuntimeException | Error e) { // such as no memory for the reason
      batch.forEach(lease -> endings.put(lease.job, Ending.failure(e.getClass().getName())));
    }
    double skippedSeconds = batch.get(0).job.delivery.skippedMillis() / 1000.0;
    synchronized (GATE) {
      batches.sizes.record(batch, endings.values(), Clock.now() + skippedSeconds);
      batch.forEach(lease -> finish(lease, endings.get(lease.job)));
      resume();
    }
  }

  private void finish(Lease lease, Ending ending) {
    if (lease.isOver) { // the worker has given up on it
      if (ending != null
          && Cancellation.LEASE_LOST.equals(lease.job.cancellation.cause())
          && GATE.members.contains(this)) {
        held++; // a receipt works until another worker has the job
        settle(lease, ending);
      }
    } else if (ending != null && ending.isUnexpected()) {
      lease.isOver = true;
      failed.add(new Failed(Clock.now(), lease, ending));
      if (!lease.isAlone) {
        free(lease);
      }
    } else {
      settle(lease, ending);
    }
  }

  /**
   * A last attempt keeps its slot until the result, because a crash of the next job would make it
   * dead.
   */
  void settle(Lease lease, Ending ending) {
    lease.isOver = true;
    if (!lease.hasBegun()) {
      waiting.remove(lease);
      confirmed.remove(lease);
    }
    if (ending == null || !lease.hasBegun() || (!lease.isLast && ending.sends().isEmpty())) {
      free(lease);
    }
    if (ending == null) {
      held--;
      httpRenewals.remove(lease);
      session.wake();
      return;
    }
    Runnable write = () -> receipts.settle(lease.job, ending, e -> settled(lease, ending, e));
    String progress = lease.job.progress;
    if (ending.isRestart() && !progress.equals(lease.shown)) { // It keeps the stored progress.
      double deadline = Clock.now() + LeaseOperations.SETTLE_TIME;
      receipts.renew(lease.job, Map.of("Progress", progress), deadline, error -> write.run());
    } else {
      write.run();
    }
  }

  private boolean free(Lease lease) {
    boolean hadSlot = running.remove(lease);
    if (hadSlot) {
      GATE.leave(lease);
      if (share != null) {
        lent.remove(lease.job);
        share.free(this);
      }
    }
    return hadSlot;
  }

  private void settled(Lease lease, Ending ending, FastQueueException error) {
    if (error != null && new SendRejection(ending, error).canPass()) {
      var delete =
          new WaitingDelete(lease.job, ending, receipts, last -> conclude(lease, ending, last));
      synchronized (GATE) {
        deleting.put(lease, delete);
        free(lease); // another queue of the worker may be the full one
        delete.repeat();
      }
    } else {
      conclude(lease, ending, error);
    }
  }

  private void conclude(Lease lease, Ending ending, FastQueueException error) {
    Ending instead = null;
    if (error != null
        && (!ending.sends().isEmpty() || ending.waitName() != null)
        && !Errors.isInDoubt(error)
        && !LeaseOperations.isJobGone(error)) {
      var rejection = new SendRejection(ending, error);
      Log.error(lease.job + " has failed: " + rejection.reason());
      instead = rejection.instead();
    } else if (error != null
        && !(Cancellation.LEASE_LOST.equals(lease.job.cancellation.cause())
            && LeaseOperations.isGone(error))) {
      Log.warn(
          lease.job
              + " can run again, because its "
              + ending.action()
              + " has failed: "
              + error.getMessage());
    }
    synchronized (GATE) {
      boolean hasRoom = deleting.remove(lease) != null;
      if (instead != null) {
        settle(lease, instead);
      } else {
        held--;
        httpRenewals.remove(lease);
        hasRoom |= free(lease);
      }
      if (hasRoom) {
        resume();
      }
    }
  }

  private void note(Lease lease, String text) {
    notes.add(() -> Log.warn(lease.job + " " + text));
  }

  /** Does what is due. It replaces timers for each job. */
  void tick(double now) {
    List<Lease> watched;
    List<Runnable> lines;
    synchronized (GATE) {
      if (begun != begunBefore) {
        session.wake();
      }
      begunBefore = begun;
      begun = 0;
      if (batches != null) {
        batches.checkWaiting(now);
      } else if (!waiting.isEmpty() && waiting.element().since < now - LONGEST_AHEAD) {
        isStalled = isStarting;
        returnWaiting(now - LONGEST_AHEAD);
      }
      GATE.check(now);
      settleFailed(now);
      checkDeletes(now);
      httpRenewals.check(now);
      for (Lease lease : List.copyOf(running)) {
        if (!lease.isOver) {
          check(lease, now);
        }
      }
      startNext();
      Stream<Lease> slow = running.stream().filter(one -> one.isHeld() && now - one.began >= 0.5);
      watched = (batches == null ? slow : Stream.concat(slow, waiting.stream())).toList();
      lines = List.copyOf(notes);
      notes.clear();
    }
    lines.forEach(Runnable::run);
    heartbeat(watched, now);
  }

  /** A signal for all processes can end a child before this process notices it. */
  private void settleFailed(double now) {
    while (!failed.isEmpty() && failed.element().at() + StopSignals.ONE_STOP <= now) {
      Failed one = failed.remove();
      boolean isExplained = StopSignals.isNear(one.at());
      if (isExplained) {
        note(one.lease(), "uses no attempt, because it has failed with the stop signal");
      }
      settle(one.lease(), isExplained ? Ending.UNUSED : one.ending());
    }
  }

  private void checkDeletes(double now) {
    new LinkedHashMap<>(deleting)
        .forEach((lease, delete) -> {
          if (isDrained && delete.isPaused) {
            note(
                lease,
                "will run again, because the worker stops, and there is no "
                    + delete.retries.lacks
                    + " for the jobs that it sends");
            deleting.remove(lease);
            settle(lease, Ending.UNUSED);
          } else {
            delete.check(now);
          }
        });
  }

  private void returnWaiting(double before) {
    while (!waiting.isEmpty() && waiting.element().since < before) {
      settle(waiting.element(), Ending.NOT_BEGUN);
    }
  }

  private void check(Lease lease, double now) {
    if (!lease.hasBegun()) {
      boolean canBegin = confirmed.contains(lease);
      boolean isTooOld = batches != null && now > lease.renewAt;
      if (isTooOld || now - lease.since > (canBegin ? LONGEST_AHEAD : options.visibility / 2.0)) {
        isStalled |= canBegin && isStarting;
        settle(lease, Ending.NOT_BEGUN);
      }
    } else if (now > lease.giveUpAt) {
      abandon(lease);
    } else {
      if (now - lease.began - lease.job.pauses.seconds() >= options.timeLimit) {
        lease.end(Cancellation.TIME_LIMIT, now + HANG_TIME);
      }
      OutputBuffer output = lease.job.output;
      boolean hasNews = lease.hasProgressDue(now) || (output != null && output.isDue(now));
      if (now + WorkerRun.TICK > lease.leased + options.visibility) {
        lose(lease, "no node has renewed its lease in time");
      } else if (now > lease.renewAt || (hasNews && lease.renewAt < Clock.NEVER)) {
        renew(lease);
      }
    }
  }

  private void abandon(Lease lease) {
    String cause = lease.job.cancellation.cause();
    note(lease, "has not returned, and loses its slot: " + cause);
    Flow flow = lease.job.usedFlow();
    Ending decided = flow == null ? null : flow.decided();
    Ending hung =
        cause.equals(Cancellation.DRAINED)
            ? Ending.UNUSED
            : Ending.failure("time_limit: " + cause + ", and has not returned");
    settle(
        lease,
        cause.equals(Cancellation.LEASE_LOST) ? null : Objects.requireNonNullElse(decided, hung));
  }

  private void lose(Lease lease, String why) {
    if (lease.isHeld() && !lease.hasBegun()) {
      settle(lease, null);
    } else if (lease.isHeld()) {
      note(lease, "must end, because " + why);
      lease.leased = Clock.NEVER;
      lease.renewAt = Clock.NEVER;
      lease.end(Cancellation.LEASE_LOST, options.keepSlot ? Clock.NEVER : Clock.now() + HANG_TIME);
    }
  }

  void loseJob(JobRun job, String why) {
    synchronized (GATE) {
      running.stream().filter(lease -> lease.job == job).forEach(lease -> lose(lease, why));
    }
  }

  void renew(Lease lease) {
    double now = Clock.now();
    boolean reports = lease.hasProgressDue(now);
    String progress = reports ? lease.job.progress : lease.shown;
    lease.renewAt = Clock.NEVER;
    lease.reported = reports ? now : lease.reported;
    receipts.renew(
        lease.job,
        reports ? Map.of("Progress", progress) : Map.of(),
        lease.leased + options.visibility,
        error -> {
          synchronized (GATE) {
            if (lease.isHeld()) {
              renewed(lease, now, progress, error);
            }
          }
        });
  }

  private void renewed(Lease lease, double asked, String progress, FastQueueException error) {
    if (error == null) {
      lease.leased = Math.max(lease.leased, asked);
      lease.renewAt = lease.leased + options.visibility / 2.0;
      lease.shown = progress;
      if (!lease.hasBegun() && batches == null) {
        lease.since = Clock.now();
        confirmed.add(lease);
      }
    } else {
      note(lease, "has no new lease: " + error.getMessage());
      if (!lease.hasBegun()) {
        settle(lease, LeaseOperations.isGone(error) ? null : Ending.NOT_BEGUN);
      } else if (LeaseOperations.isGone(error)) {
        lose(lease, "it was cancelled or another worker has it");
      } else {
        lease.renewAt = Clock.now() + 1;
      }
    }
    startNext();
  }

  /**
   * Idle workers send at the start of a second, because heartbeats that come together are cheaper.
   */
  private void heartbeat(List<Lease> leases, double now) {
    double idlePause =
        IDLE_HEARTBEAT + (System.currentTimeMillis() % 1000 < WorkerRun.TICK * 1000 ? -0.5 : 0.5);
    if (now - lastHeartbeat >= (leases.isEmpty() && isConfirmed ? idlePause : 1)) {
      lastHeartbeat = now;
      for (int start = 0; start < Math.max(leases.size(), 1); start += MAX_BATCH) {
        List<Lease> some = leases.subList(start, Math.min(start + MAX_BATCH, leases.size()));
        receipts.heartbeat(some, result -> heard(some, result));
      }
    }
  }

  private void heard(List<Lease> leases, Fields result) {
    FastQueueException error = StreamConnection.errorOf(result);
    List<Lease> lost = atPositions(leases, result.texts("Lost"));
    isConfirmed |= error == null;
    if (error != null && (error.status() == 403 || error.status() == 404)) {
      lost = error.status() == 404 ? leases : lost;
      fail(error);
    }
    synchronized (GATE) {
      lost.forEach(lease -> lose(lease, "it was cancelled or another worker has it"));
      atPositions(leases, result.texts("Interrupt")).forEach(this::interrupt);
    }
  }

  private static List<Lease> atPositions(List<Lease> leases, List<String> positions) {
    return positions.stream().map(i -> leases.get(Integer.parseInt(i))).toList();
  }

  /** A running job keeps its slot and its lease, so that its successor cannot overlap with it. */
  private void interrupt(Lease lease) {
    if (lease.isHeld() && !lease.hasBegun()) {
      settle(lease, Ending.STOPPED);
    } else if (lease.isHeld()) {
      lease.job.isInterrupted = true;
      lease.job.cancellation.tell(Cancellation.STOPPED);
    }
  }

  /** Takes no more jobs. Returns those that have not begun, except batches that get a slot. */
  void stop() {
    startNext();
    wantsJobs = false;
    returnUnbegun(lease -> batches == null || lease.isAlone || !running.contains(lease));
    session.wake();
  }

  void returnUnbegun(Predicate<Lease> isAffected) {
    for (Lease lease : Stream.concat(waiting.stream(), running.stream()).toList()) {
      // One return can make the gate postpone others.
      if (!lease.hasBegun() && !lease.isOver && isAffected.test(lease)) {
        settle(lease, Ending.NOT_BEGUN);
      }
    }
  }

  long unfinished() {
    return deleting.size() + running.stream().filter(lease -> !lease.isOver).count();
  }

  /** Tells the running jobs to end. */
  void drain(double since) {
    isDrained = true;
    running.stream()
        .filter(lease -> !lease.isOver)
        .forEach(lease -> lease.end(Cancellation.DRAINED, since + HANG_TIME));
  }

  /** Leaves the process to other workers. */
  void close() {
    GATE.members.remove(this);
    waiting.clear();
    confirmed.clear();
    deleting.clear();
    for (Lease lease : List.copyOf(running)) {
      lease.isOver = true;
      lease.job.cancellation.tell(Cancellation.LEASE_LOST);
      free(lease);
    }
    threads.shutdown();
  }
}
