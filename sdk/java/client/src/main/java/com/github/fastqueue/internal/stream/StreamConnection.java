package com.github.fastqueue.internal.stream;

import static com.github.fastqueue.internal.Access.ERRORS;

import com.github.fastqueue.FastQueueException;
import com.github.fastqueue.internal.http.NodeWarnings;
import com.github.fastqueue.internal.run.DeliveryInfo;
import com.github.fastqueue.internal.run.JobRun;
import com.github.fastqueue.internal.util.Clock;
import com.github.fastqueue.internal.util.Errors;
import com.github.fastqueue.internal.util.Fields;
import com.github.fastqueue.internal.util.Log;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;

/**
 * The state of a {@link StreamSession} that ends with its WebSocket: subscriptions, credit, and the
 * operations without a result. Only the {@link EventLoop} uses it.
 */
public final class StreamConnection {
  /** The fields of a heartbeat that needs neither a disk nor the leader. */
  static final String PROBE = ",\"ReceiptHandles\":[]";

  private static final int FRAME_OPERATIONS = 900; // the node allows 1,000
  private static final int FRAME_CHARS = 48 << 10;

  private record Heartbeat(String fields, Consumer<Fields> done) {}

  private static final class Subscription {
    final long number;
    final Subscriber subscriber;
    final ConnectionClock.Moment since = ConnectionClock.Moment.now();
    long brought;
    Subscriber.Room credit; // as the node knows it
    boolean isStale; // it has brought old jobs. The next one corrects the clock if that is wrong
    boolean isEnding;

    Subscription(long number, Subscriber subscriber) {
      this.number = number;
      this.subscriber = subscriber;
    }
  }

  /** The operations of one frame, by their actions. */
  private static final class Frame {
    final Map<String, StringBuilder> lists = new LinkedHashMap<>();
    int count;
    int size;

    void add(String action, long number, String fields) {
      StringBuilder list = lists.computeIfAbsent(action, key -> new StringBuilder());
      list.append(list.isEmpty() ? "" : ",")
          .append("{\"Number\":")
          .append(number)
          .append(fields)
          .append('}');
      count++;
      size += fields.length();
    }
  }

  final StreamSocket socket;
  final Set<Long> sent = new HashSet<>(); // the writes without a result
  double heard = Clock.now(); // or when the node began to owe a result
  double probed;
  boolean isSending;

  /** Why it takes no more operations. It ends after its results, so that no job is dropped. */
  FastQueueException leaving;

  private final PendingWrites writes;
  private final List<Subscriber> subscribers;
  private final Deque<Long> repeats;
  private final Deque<Heartbeat> heartbeats = new ArrayDeque<>();
  private final Map<Long, Consumer<Fields>> beating = new HashMap<>();
  private final Map<Long, Subscription> subscriptions = new HashMap<>();
  private final Map<Subscriber, Subscription> subscribed = new HashMap<>();
  private final Map<Subscriber, Double> rejected = new HashMap<>(); // when they can try again
  private long time;
  private ConnectionClock clock; // null until the first result; no subscription begins before that

  StreamConnection(StreamSocket socket, PendingWrites writes, List<Subscriber> subscribers) {
    this.socket = socket;
    this.writes = writes;
    this.subscribers = subscribers;
    time = socket.opened.join().number("Time");
    repeats = new ArrayDeque<>(writes.open.keySet());
    // A new JVM can need seconds to connect, by which all leases would seem to be older.
    ConnectionClock.Moment asked = ConnectionClock.Moment.now();
    heartbeat(PROBE, result -> clock = new ConnectionClock(asked, time));
  }

  boolean awaitsNode() {
    return !sent.isEmpty() || !beating.isEmpty() || leaving != null;
  }

  boolean isSubscribed() {
    return !subscriptions.isEmpty();
  }

  boolean hasLeft() {
    return leaving != null && subscriptions.isEmpty() && sent.isEmpty() && beating.isEmpty();
  }

  void leave(FastQueueException why) {
    leaving = leaving == null ? why : leaving;
  }

  void heartbeat(String fields, Consumer<Fields> done) {
    heartbeats.add(new Heartbeat(fields, done));
  }

  /** Reports whether a rejected subscriber can now try again. */
  boolean retrySubscribers(double now) {
    return rejected.values().removeIf(due -> due <= now);
  }

  /** Returns null if there is nothing to send. */
  String nextFrame() {
    if (!awaitsNode()) {
      heard = Clock.now();
    }
    var frame = new Frame();
    subscribers.forEach(subscriber -> subscribe(frame, subscriber));
    long lowest = writes.lowestOpen();
    while (frame.count < FRAME_OPERATIONS && frame.size < FRAME_CHARS && leaving == null) {
      if (repeats.isEmpty() && !heartbeats.isEmpty()) {
        long number = writes.number();
        Heartbeat heartbeat = heartbeats.remove();
        beating.put(number, heartbeat.done());
        frame.add("Heartbeat", number, heartbeat.fields());
        continue;
      }
      long number = repeats.isEmpty() ? writes.openNext(lowest) : repeats.remove();
      if (number == 0) {
        break;
      }
      PendingWrites.Write write = writes.open.get(number);
      if (write != null) { // a repeat can have reached its deadline
        write.time = write.isInDoubt ? write.time : time;
        frame.add(
            write.action,
            number,
            write.isInDoubt ? ",\"Repeat\":" + write.time + write.fields : write.fields);
        sent.add(number);
      }
    }
    if (frame.count == 0) {
      return null;
    }
    var text = new StringBuilder("{\"Time\":" + time + ",\"LowestOpen\":" + lowest);
    frame.lists.forEach((action, list) ->
        text.append(",\"").append(action).append("\":[").append(list).append(']'));
    return text.append('}').toString();
  }

  /** Adds what makes the node's subscription match the subscriber. */
  private void subscribe(Frame frame, Subscriber subscriber) {
    Subscription own = subscribed.get(subscriber);
    if (!subscriber.wantsJobs() || leaving != null || (own != null && own.isStale)) {
      if (own != null && !own.isEnding) {
        own.isEnding = true;
        frame.add("Unsubscribe", own.number, "");
      }
      return;
    }
    if (own == null) {
      if (clock == null || rejected.containsKey(subscriber)) {
        return;
      }
      own = new Subscription(writes.number(), subscriber);
      subscribed.put(subscriber, own);
      subscriptions.put(own.number, own);
    }
    Subscriber.Room room = subscriber.room();
    var credit = new Subscriber.Room(own.brought + room.free(), room.ahead());
    if (!credit.equals(own.credit)) {
      String fields = ",\"Credit\":" + credit.free() + ",\"Ahead\":" + credit.ahead();
      frame.add(
          own.credit == null ? "Subscribe" : "SetCredit",
          own.number,
          own.credit == null ? fields + subscriber.subscription() : fields);
      own.credit = credit;
    }
  }

  void read(Fields frame) {
    time = frame.number("Time");
    heard = Clock.now();
    Subscription subscription = subscriptions.get(frame.number("Subscription"));
    if (subscription != null) {
      List<Fields> messages = frame.list("Messages");
      subscription.brought += messages.size();
      int maxAttempts = frame.count("MaxAttempts");
      subscription.isStale |=
          !subscription.subscriber.deliver(
              messages,
              clock.leased(time, subscription.since),
              maxAttempts,
              DeliveryInfo.of(frame));
    }
    frame.list("Results").forEach(this::readResult);
  }

  public static FastQueueException errorOf(Fields result) {
    return result.part("Error").map(error -> Errors.of(error.count("status"), error)).orElse(null);
  }

  private void readResult(Fields result) {
    long number = result.number("Number");
    FastQueueException error = errorOf(result);
    if (error != null
        && (Errors.isInDoubt(error)
            || error.status() == 401
            || (error.status() == 503 && !error.code().equals("overloaded")))) {
      leave(error);
    }
    sent.remove(number);
    if (writes.open.containsKey(number)) {
      if (result.has("Warnings")) {
        JobRun job = writes.open.get(number).job;
        if (result.list("Warnings").stream().anyMatch(NodeWarnings::isStop)) {
          job.mustRollBack = true;
        }
        NodeWarnings.log(job.settings, job.queue(), job.id(), result);
      }
      writes.finish(number, error);
    } else if (beating.containsKey(number)) {
      beating.remove(number).accept(result);
    } else if (subscriptions.containsKey(number)) {
      Subscriber subscriber = subscriptions.remove(number).subscriber;
      subscribed.remove(subscriber);
      if (error != null) {
        rejectSubscription(subscriber, error);
      }
    }
  }

  private void rejectSubscription(Subscriber subscriber, FastQueueException error) {
    if (error.status() == 400 || error.status() == 403 || error.status() == 404) {
      rejected.put(subscriber, Clock.NEVER);
      subscriber.fail(error);
    } else if (error.code().equals("overloaded") && isSubscribed()) {
      if (rejected.isEmpty()) {
        Log.warn(
            "The worker gets no jobs from some queues, and will try again: " + error.getMessage());
      }
      rejected.put(subscriber, Clock.now() + Math.max(ERRORS.retryAfter(error), 1));
    } else {
      leave(error);
    }
  }
}
