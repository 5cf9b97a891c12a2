package com.github.fastqueue.internal.stream;

import static com.github.fastqueue.internal.Access.ERRORS;

import com.github.fastqueue.FastQueueException;
import com.github.fastqueue.internal.http.ClientSettings;
import com.github.fastqueue.internal.http.Credential;
import com.github.fastqueue.internal.util.Clock;
import com.github.fastqueue.internal.util.Errors;
import com.github.fastqueue.internal.util.Fields;
import com.github.fastqueue.internal.util.Log;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
import java.util.function.Supplier;

/**
 * The stream of a worker, which has one connection at a time, and replaces a lost or silent one.
 * Any thread may call {@link #write} and {@link #wake}, and only the {@link EventLoop} calls the
 * rest.
 */
public final class StreamSession {
  /** One frame has room for an operation of each, and for writes. */
  public static final int MAX_SUBSCRIBERS = 500;

  private static final int STEPS_PER_LEASE = 10; // in which a worker reacts to silence
  private static final Set<String> ROUTINE_ENDS =
      Set.of("move", "token_expired", "unauthenticated");

  public final List<Subscriber> subscribers = new ArrayList<>();

  private final ClientSettings settings;
  private final EventLoop loop;
  private final Consumer<FastQueueException> fail;
  private final Dialer dialer;
  private final PendingWrites writes = new PendingWrites();
  private final AtomicBoolean isWoken = new AtomicBoolean();
  private final double began = Clock.now();
  private volatile StreamConnection link;
  private CompletableFuture<StreamSocket> dialing;
  private CompletableFuture<StreamSocket> search; // for another node, while this one is silent
  private double step = Clock.NEVER;
  private double slack; // a longer limit for silence
  private double slackUntil;
  private double opened;
  private int failures;
  private boolean hasConnected;
  private String reported = "";
  private String authorization = ""; // of the latest connection
  private FastQueueException refusal;

  public StreamSession(ClientSettings settings, EventLoop loop, Consumer<FastQueueException> fail) {
    this.settings = settings;
    this.loop = loop;
    this.fail = fail;
    this.dialer = new Dialer(settings, loop);
  }

  public void add(Subscriber subscriber, double lease) {
    subscribers.add(subscriber);
    step = Math.min(step, lease / STEPS_PER_LEASE);
  }

  public void write(PendingWrites.Write write) {
    writes.add(write);
    wake();
  }

  public void wake() {
    if (!isWoken.get() && !isWoken.getAndSet(true)) {
      loop.execute(this::flush);
    }
  }

  /** Without a connection, it does nothing. */
  public void heartbeat(String fields, Consumer<Fields> done) {
    if (link != null) {
      link.heartbeat(fields, done);
      wake();
    }
  }

  public boolean isConnected() {
    return link != null;
  }

  /** Reports whether there is no connection, or only one to a silent node. */
  public boolean needsConnection() {
    return link == null || search != null;
  }

  /** Lets writes wait beyond their deadlines, because their leases were renewed in another way. */
  public void keepWritesUntil(double time) {
    writes.keepUntil(time);
  }

  public boolean isSubscribed() {
    return link != null && link.isSubscribed();
  }

  public void connect() {
    dialing = dialer.dial(hasConnected ? step : Clock.NEVER, false);
    loop.when(
        dialing,
        (socket, thrown) -> {
          dialing = null;
          if (socket != null) {
            adopt(socket);
            return;
          }
          if (!(thrown instanceof FastQueueException error)) {
            throw Errors.unchecked(thrown);
          }
          boolean neverResponded =
              !dialer.hasResponse && Clock.now() - began >= settings.retryTimeout;
          if (error instanceof FastQueueException.Auth
              || (!hasConnected && (neverResponded || !Errors.isTemporary(error)))) {
            refusal = ERRORS.inDoubt(error, false);
            fail.accept(refusal);
          } else {
            reconnect(error);
          }
        });
  }

  /** Does what is due. It replaces a timer for each write. */
  public void check(double now) {
    if (link != null && link.awaitsNode()) {
      checkSilence(link, now);
    }
    writes.check(now, refusal);
    if (link != null && (link.retrySubscribers(now) || writes.hasQueued())) {
      wake();
    }
  }

  public void close() {
    Dialer.discard(dialing);
    endSearch();
    if (link != null) {
      link.socket.abort();
      link = null;
    }
  }

  private void adopt(StreamSocket socket) {
    if (!Credential.isSameCaller(authorization, socket.authorization)) {
      // Their receipt handles prevent a second effect.
      writes.open.values().forEach(write -> write.isOrphan |= write.isInDoubt);
    }
    authorization = socket.authorization;
    hasConnected = true;
    opened = Clock.now();
    var current = new StreamConnection(socket, writes, subscribers);
    link = current;
    socket.frames = parser -> loop.execute(() -> read(current, parser));
    loop.when(socket.ended, (error, _) -> ended(current, error));
    subscribers.forEach(Subscriber::connected);
    flush();
  }

  private void read(StreamConnection from, Supplier<Fields> parser) {
    if (link != from) {
      return;
    }
    Fields frame = parser.get();
    if (frame == null) {
      from.socket.abort();
      return;
    }
    if (!from.socket.ended.isDone()) {
      endSearch();
    }
    from.read(frame);
    if (from.hasLeft()) {
      from.socket.abort();
    } else {
      wake();
    }
  }

  private void flush() {
    StreamConnection current = link;
    if (current != null && current.isSending) {
      return; // the end of that send comes here again
    }
    isWoken.set(false);
    String frame = current == null ? null : current.nextFrame();
    if (frame != null) {
      current.isSending = true;
      isWoken.set(true);
      loop.when(
          current.socket.send(frame),
          (_, error) -> {
            // After an error, the reader finds the reason, and the results that have arrived.
            current.isSending = error != null;
            flush();
          });
    }
  }

  private void ended(StreamConnection old, FastQueueException error) {
    link = null;
    writes.open.forEach(
        (number, write) -> write.isInDoubt |= old.sent.contains(number) && Errors.isInDoubt(error));
    StreamSocket found =
        search != null && search.isDone() && !search.isCompletedExceptionally()
            ? search.join()
            : null;
    if (found != null || Clock.now() - opened > 1) {
      failures = 0;
      reported = "";
    }
    FastQueueException why = Objects.requireNonNullElse(old.leaving, error);
    if (found == null) {
      endSearch();
      reconnect(why);
    } else {
      search = null;
      Log.warn("The worker has moved to " + found.url + ", because its node was silent.");
      adopt(found);
    }
  }

  private void reconnect(FastQueueException error) {
    if (!ROUTINE_ENDS.contains(error.code())
        && (!error.code().equals(reported) || failures % 30 == 0)) {
      Log.warn(
          "The worker has no connection, and will try again: "
              + ERRORS.inDoubt(error, false).getMessage());
      reported = error.code();
    }
    loop.after(failures == 0 ? 0 : Errors.pause(error, failures), this::connect);
    failures++;
  }

  /** Leaves a node in time for the shortest lease, but only for one that responds first. */
  @SuppressWarnings("ReferenceEquality") // a newer search can have replaced this one
  private void checkSilence(StreamConnection current, double now) {
    if (current.socket.isArriving.getAndSet(false)) {
      current.heard = now;
    }
    double silence = now - current.heard;
    double limit = now < slackUntil ? slack : 2 * step;
    if (current.socket.ended.isDone()) {
      return;
    }
    if (silence > settings.timeout) {
      current.socket.abort();
    } else if (silence >= step && current.probed < current.heard) {
      current.probed = now;
      heartbeat(StreamConnection.PROBE, result -> {});
    } else if (silence < limit) {
      endSearch();
    } else if (search == null) {
      CompletableFuture<StreamSocket> own = dialer.dial(step, true);
      search = own;
      loop.when(
          own,
          (socket, error) -> {
            if (search == own && socket != null) {
              slack = 2 * limit; // our own large writes may be the cause
              slackUntil = Clock.now() + 6 * limit;
              current.socket.abort();
            }
          });
    }
  }

  private void endSearch() {
    Dialer.discard(search);
    search = null;
  }
}
