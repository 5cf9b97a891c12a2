package com.github.fastqueue.internal.stream;

import static com.github.fastqueue.internal.Access.ERRORS;

import com.github.fastqueue.FastQueueException;
import com.github.fastqueue.internal.run.JobRun;
import com.github.fastqueue.internal.util.Clock;
import com.github.fastqueue.internal.util.Errors;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.function.Consumer;
import java.util.function.Predicate;

/**
 * The writes of a {@link StreamSession}, which are repeated until they have a result. Any thread
 * may call {@link #add}, and only the {@link EventLoop} calls the rest.
 */
public final class PendingWrites {
  /** An operation. Its callback gets null for a success, in the loop. */
  public static final class Write {
    final JobRun job;
    final String action;
    final String fields;
    final double deadline;
    final Consumer<FastQueueException> done;
    long time; // of the frame with its first attempt
    boolean isInDoubt; // an attempt may have had an effect
    boolean isOrphan; // that attempt had another caller, so its result is lost
    int failures;
    double pausedUntil;

    public Write(
        JobRun job,
        String action,
        String fields,
        double deadline,
        Consumer<FastQueueException> done) {
      this.job = job;
      this.action = action;
      this.fields = fields;
      this.deadline = deadline;
      this.done = done;
    }
  }

  private static final int OPEN_NUMBERS = 16_000;

  /** In the order of their numbers. */
  final Map<Long, Write> open = new LinkedHashMap<>();

  private final Queue<Write> queued = new ConcurrentLinkedQueue<>();
  private final List<Write> paused = new ArrayList<>();
  private long nextNumber = 1;
  private double keptUntil = Clock.LONG_AGO;

  void add(Write write) {
    queued.add(write);
  }

  void keepUntil(double time) {
    keptUntil = Math.max(keptUntil, time);
  }

  private double deadline(Write write) {
    return Math.max(write.deadline, keptUntil);
  }

  boolean hasQueued() {
    return !queued.isEmpty();
  }

  long number() {
    return nextNumber++;
  }

  long lowestOpen() {
    return open.isEmpty() ? nextNumber : open.keySet().iterator().next();
  }

  /** Opens the next write, and returns its number, or 0 if there is none. */
  long openNext(long lowest) {
    if (queued.isEmpty() || nextNumber - lowest >= OPEN_NUMBERS) {
      return 0;
    }
    open.put(nextNumber, queued.remove());
    return nextNumber++;
  }

  /** Ends the writes whose deadlines are over, or all after a refusal. */
  void check(double now, FastQueueException refusal) {
    paused.removeIf(write -> write.pausedUntil <= now && queued.add(write));
    var late = new ArrayList<Write>();
    Predicate<Write> isLate =
        write -> (refusal != null || deadline(write) <= now) && late.add(write);
    open.values().removeIf(isLate);
    queued.removeIf(isLate);
    late.forEach(write ->
        write.done.accept(
            refusal != null
                ? refusal
                : ERRORS.inDoubt(Errors.noResponse("No node has responded in time."), true)));
  }

  void finish(long number, FastQueueException error) {
    if (error != null && Errors.isInDoubt(error) && !error.code().equals("session_expired")) {
      open.get(number).isInDoubt = true; // the next connection repeats it
      return;
    }
    Write write = open.remove(number);
    if (error == null) {
      write.done.accept(null);
    } else if (error.status() == 401
        || Errors.isTemporary(error)
        || error.code().equals("limit_reached")
        || error.code().equals("session_expired")) {
      write.isInDoubt = false;
      write.pausedUntil =
          Math.min(Clock.now() + Errors.pause(error, ++write.failures), deadline(write));
      paused.add(write);
    } else if (write.isOrphan) {
      boolean hasLeft =
          error.code().equals("message_not_found") && !write.action.equals("RenewLease");
      write.done.accept(hasLeft ? null : ERRORS.inDoubt(error, true));
    } else {
      write.done.accept(error);
    }
  }
}
