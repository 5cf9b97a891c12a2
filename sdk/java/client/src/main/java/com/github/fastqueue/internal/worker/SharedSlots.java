package com.github.fastqueue.internal.worker;

import com.github.fastqueue.internal.stream.EventLoop;
import com.github.fastqueue.internal.stream.Subscriber;
import com.github.fastqueue.internal.util.Clock;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.ToIntFunction;

/**
 * Divides a worker's slots among its queues. Callers hold the monitor of {@link IsolationGate}.
 *
 * <p>A job that is fetched in vain waits while other workers could run it. So a free slot is
 * offered to the queue whose turn it is, and to the next one only if nothing comes soon. Each empty
 * queue would cost that wait, so misses make the same slots go to more queues at once: to 1, 1, 4,
 * 36 and then 1,764. With turns, the worker also fetches the jobs that can begin within a tick.
 */
public final class SharedSlots {
  private static final class Offer {
    long size;
    long least; // since it was opened. The node may not know a larger size yet
    double since = Clock.NEVER; // since when it has not been used up
    double emptyAt = Clock.NEVER; // when the queue was last empty; NEVER: it seems to have jobs
  }

  public static double soon =
      0.05; // seconds in which a queue that has jobs delivers one; tests raise it
  private static final double FRESH = 0.7; // seconds for which an empty queue is not asked first
  private static final double SHORTEST_TURN = 0.005; // each change of the turn wakes a thread
  private static final AtomicInteger NAMES = new AtomicInteger();

  /** More fields of Subscribe. */
  final String fields;

  /** The jobs that count as running, but wait to get back the slots that they have lent. */
  int returning;

  private final int limit;
  private final boolean takesTurns;
  private final EventLoop loop;
  private final Runnable wake; // makes the streams ask for the room of all queues
  private final List<QueueSlots> line = new ArrayList<>(); // the first one has the turn
  private final Map<QueueSlots, Offer> offers = new HashMap<>();
  private final Map<QueueSlots, Subscriber.Room> rooms =
      new HashMap<>(); // only the loop uses it, and the timer
  private long misses; // offers that have run out since a job came in vain, or in order at all
  private boolean hasTimer;
  private double turned = Clock.LONG_AGO;

  SharedSlots(int limit, boolean takesTurns, EventLoop loop, Runnable wake) {
    this.limit = limit;
    this.takesTurns = takesTurns;
    this.loop = loop;
    this.wake = wake;
    fields = ",\"Pool\":\"" + NAMES.incrementAndGet() + "\",\"PoolSlots\":" + limit;
  }

  void add(QueueSlots member) {
    line.add(member);
    offers.put(member, new Offer());
  }

  /** Returns the free slots, without those that the queues before this one are about to take. */
  int freeFor(QueueSlots member) {
    int free = limit;
    boolean isBefore = true;
    for (QueueSlots one : line) {
      isBefore &= one != member;
      free -= one.running() + (isBefore ? one.ready() : 0);
    }
    return free;
  }

  boolean hasRoomToReturn() {
    return sum(QueueSlots::running) - returning < limit;
  }

  void begin(QueueSlots member, double now) {
    if (takesTurns && now - turned > SHORTEST_TURN) {
      int at = line.indexOf(member);
      if (offers.get(member).emptyAt == Clock.NEVER) {
        Collections.rotate(line, -at - 1);
      } else { // it has not had the turn, so the others keep their places
        line.add(line.remove(at));
      }
      turned = now;
      startOthers(member);
    }
  }

  void free(QueueSlots member) {
    startOthers(member);
    wake.run();
  }

  void deliver(QueueSlots member, int count) {
    Offer offer = offers.get(member);
    if (count >= offer.size) {
      offer.since = Clock.NEVER;
      offer.emptyAt = Clock.NEVER;
    } else if (takesTurns && count < offer.least) { // a node sends all that it has
      offer.emptyAt = Clock.now();
    }
    misses = takesTurns ? misses : 0;
    rooms.clear();
    wake.run();
  }

  /** A stream asks for all its queues in a row, so one plan serves until the loop's next task. */
  Subscriber.Room room(QueueSlots member) {
    if (rooms.isEmpty()) {
      plan(Clock.now());
      loop.execute(rooms::clear);
    }
    return rooms.get(member);
  }

  private void startOthers(QueueSlots member) {
    int free = limit - sum(QueueSlots::running);
    for (int i = 0; i < line.size() && free > 0; i++) {
      if (line.get(i) != member) {
        line.get(i).startNext();
      }
      free -= line.get(i).ready();
    }
  }

  private int sum(ToIntFunction<QueueSlots> count) {
    return line.stream().mapToInt(count).sum();
  }

  void plan(double now) {
    for (Offer offer : offers.values()) {
      if (now - offer.since >= soon) {
        misses += offer.emptyAt == Clock.NEVER ? 1 : 0;
        offer.emptyAt = now;
      }
    }
    int pace = sum(QueueSlots::pace);
    int busy = sum(one -> offers.get(one).emptyAt == Clock.NEVER ? 1 : 0);
    boolean isFast = pace >= limit * Math.max(4, busy / 2.0);
    int taken = sum(one -> one.running() + one.ready());
    int most = (takesTurns && pace >= 2 * limit ? pace : limit) - taken;
    misses = most < 0 ? 0 : misses;
    long more = misses * misses - (takesTurns ? 1 : 16); // a few queues keep their priorities
    long left = isFast ? limit : most + Math.min(most, limit) * Math.max(more, 0);
    boolean isAsking = false;
    double due = Clock.NEVER;
    for (QueueSlots one : line) {
      Offer offer = offers.get(one);
      Subscriber.Room room = one.ownRoom();
      boolean seemsEmpty = offer.emptyAt < Clock.NEVER;
      // The next job of a queue can wait for one that has just begun, as in a FIFO group.
      long open = seemsEmpty && takesTurns && one.pace() > 0 ? Math.max(left, most) : left;
      if (open <= 0 || (isAsking && !seemsEmpty)) {
        room = new Subscriber.Room(0, 0);
      } else if (!isFast) {
        room = new Subscriber.Room(Math.max(Math.min(room.free(), Math.min(most, open)), 0), 0);
        left -= seemsEmpty ? 0 : room.free();
        isAsking |= room.free() > 0 && now - offer.emptyAt > FRESH;
      } else if (!takesTurns
          && !seemsEmpty
          && (room.free() > 0 || one.running() + one.ready() + one.pace() > 0)) {
        left -= one.concurrency;
      }
      offer.size = room.free();
      offer.least = offer.since == Clock.NEVER ? offer.size : Math.min(offer.least, offer.size);
      offer.since = room.free() > 0 ? Math.min(offer.since, now) : Clock.NEVER;
      if (now - offer.since < soon) {
        due = Math.min(due, offer.since + soon);
      }
      rooms.put(one, room);
    }
    if (due < Clock.NEVER && !hasTimer) {
      hasTimer = true;
      loop.after(
          due - now + 0.001,
          () -> {
            hasTimer = false;
            wake.run();
          });
    }
  }
}
