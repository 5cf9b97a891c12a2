package com.github.fastqueue.internal.http;

import static com.github.fastqueue.internal.Access.ERRORS;

import com.github.fastqueue.DeployCheck;
import com.github.fastqueue.Deployment;
import com.github.fastqueue.FastQueueException;
import com.github.fastqueue.internal.util.Checks;
import com.github.fastqueue.internal.util.Clock;
import com.github.fastqueue.internal.util.Errors;
import com.github.fastqueue.internal.util.Fields;
import java.time.Duration;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Function;
import java.util.stream.Stream;

/**
 * Makes the HTTP calls of one client. Ordinary calls and long polls have separate limits on their
 * connections, so long polls hold up no send.
 */
public final class ApiClient {
  /** One look of a wait. It returns null if the wait goes on. */
  public interface Look {
    Fields look(int waitSeconds, double deadline);
  }

  static final int LANE_WIDTH = 64;
  private static final int LONGEST_WAIT = 20; // seconds of one request
  private static final double POLLS_PER_SECOND = 300; // of all waits outside their lane
  private static final double LONGEST_OUTAGE = 60; // of a wait, once a node has responded

  public final ClientSettings settings;
  final ConnectRace race;
  final AtomicInteger node = new AtomicInteger(); // the one that responded last
  volatile double heard = Clock.LONG_AGO; // when a node has last responded

  /**
   * The latest attempt has got a response with a request ID. So there is no outage, and no mock
   * that knows only single sends.
   */
  volatile boolean hearsNode;

  /** Gets the requests in place of the nodes, or is null. */
  public volatile Function<Request, Fields> recording;

  /** Whether the client belongs to an application, whose creates go into {@link #declared}. */
  public volatile boolean recordsCreates;

  /** The settings that creates have given, by the name of the queue. */
  public final Map<String, Map<String, Object>> declared = new ConcurrentHashMap<>();

  /** The queues that a {@link Deployment} has set up, and whose workers have yet to start. */
  public final Set<String> readyForWorker = ConcurrentHashMap.newKeySet();

  private final Semaphore calls = new Semaphore(LANE_WIDTH, true);
  private final Semaphore waits = new Semaphore(LANE_WIDTH, true);
  private volatile double moved; // when a node has last processed a call

  public ApiClient(ClientSettings settings) {
    this.settings = settings;
    this.race = new ConnectRace(settings.addresses);
  }

  /** Lets the next call begin at the address after this one. */
  void leaveNode(int index) {
    node.compareAndSet(index, (index + 1) % settings.addresses.size());
  }

  public Fields call(Request request) {
    return call(new RetryingCall(this, request));
  }

  public Fields call(RetryingCall call) {
    Function<Request, Fields> recorder = recording;
    if (recorder != null) {
      return recorder.apply(call.request);
    }
    if (DeployCheck.isActive() && call.request.effect() != Request.Effect.NONE) {
      return FakeResponses.inDeployCheck(this, call.request);
    }
    if (call.request.waitTime() > 0) { // await has entered the other lane
      return call.run();
    }
    queueUp(call.request.deadline());
    try {
      Fields response = call.run();
      moved = Clock.now();
      return response;
    } catch (FastQueueException e) {
      if (!Errors.isTemporary(e)) {
        moved = Clock.now();
      }
      throw e;
    } finally {
      calls.release();
    }
  }

  /**
   * Gets the first page now, and each further one when the stream needs it. An empty page does not
   * end the stream.
   *
   * @param request gets the cursor of the previous page, or null for the first page
   */
  public Stream<Fields> pages(Function<String, Request> request) {
    return Stream.iterate(
        call(request.apply(null)),
        Objects::nonNull,
        page -> page.optional("next").map(request).map(this::call).orElse(null));
  }

  /** Returns the pages of a path with a query, each of which has a field. */
  public Stream<Fields> pages(String path, String field) {
    return pages(after ->
        Request.get(after == null ? path : path + "&after=" + Request.escape(after), field));
  }

  /** Returns the items of the list that each of those pages has. */
  public Stream<Fields> items(String path, String list) {
    return pages(path, list).flatMap(page -> page.list(list).stream());
  }

  /** Repeats a look until it returns something. */
  public Fields await(String what, Duration timeout, Look look) {
    return await(what, deadline(timeout), Clock.LONG_AGO, look);
  }

  public static double deadline(Duration timeout) {
    return timeout == null ? Clock.NEVER : Clock.now() + Checks.seconds("timeout", timeout);
  }

  /** Continues a wait to which a node has last responded at a time. */
  public Fields await(String what, double deadline, double responded, Look look) {
    try {
      while (true) {
        double pause =
            Math.min(0.05 + waits.getQueueLength() / POLLS_PER_SECOND, deadline - Clock.now());
        boolean isInLane = waits.tryAcquire(Clock.nanos(pause), TimeUnit.NANOSECONDS);
        double began = Clock.now();
        int longest = responded > Clock.LONG_AGO ? LONGEST_WAIT : 1;
        try {
          Fields found =
              look.look(
                  isInLane ? (int) Math.min(Math.max(deadline - began, 0), longest) : 0, deadline);
          if (found != null) {
            return found;
          }
          responded = Clock.now();
        } catch (FastQueueException e) {
          if (!Errors.isTemporary(e) || Clock.now() - responded > LONGEST_OUTAGE) {
            throw e;
          }
        } finally {
          if (isInLane) {
            waits.release();
          }
        }
        if (Clock.now() >= deadline) {
          throw ERRORS.waitTimeout(what);
        }
        Clock.sleep(Math.min(began + 0.05, deadline) - Clock.now());
      }
    } catch (InterruptedException e) {
      throw Errors.interrupted(e);
    }
  }

  public Fields queueDetails(String name) {
    return call(Request.get("/v1/queues/" + Request.escape(name), "name"));
  }

  public boolean delete(String path, String missing) {
    return deleted(
        () -> call(new Request("DELETE", path, null, Request.Effect.REPEATABLE, null)), missing);
  }

  /** Reports whether there was something to delete. */
  public static boolean deleted(Runnable deletion, String missing) {
    try {
      deletion.run();
      return true;
    } catch (FastQueueException.NotFound e) {
      if (!e.code().equals(missing)) {
        throw e;
      }
      return Errors.isInDoubt(e);
    }
  }

  /** A long line is no reason to fail, as long as it moves. */
  private void queueUp(double deadline) {
    double began = Clock.now();
    try {
      if (calls.tryAcquire(Clock.nanos(Math.max(deadline - began, 0) + 1), TimeUnit.NANOSECONDS)) {
        if (Clock.now() - Math.max(began, moved) <= settings.timeout + settings.retryTimeout) {
          return;
        }
        calls.release();
      }
    } catch (InterruptedException e) {
      throw Errors.interrupted(e);
    }
    throw Errors.noResponse(
        "The request was not sent, because no node has processed the calls before it.");
  }
}
