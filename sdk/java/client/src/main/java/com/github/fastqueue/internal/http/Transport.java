package com.github.fastqueue.internal.http;

import com.github.fastqueue.internal.util.Causes;
import com.github.fastqueue.internal.util.Clock;
import com.github.fastqueue.internal.util.Errors;
import com.github.fastqueue.internal.util.Log;
import com.github.fastqueue.internal.util.Threads;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.channels.ClosedSelectorException;
import java.time.Duration;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Supplier;

/**
 * Holds the JDK's HttpClient, and replaces it when it has died.
 *
 * <p>Any error in the selector thread of an HttpClient, such as an OutOfMemoryError, ends that
 * thread for good. Requests then fail or hang, because the same thread runs their timeouts. So each
 * request runs in a helper thread while the caller watches the time. {@code sendAsync} would need
 * no helper, but it completes in the common ForkJoin pool, which the application can keep busy.
 */
public final class Transport {
  private static final Duration TIMEOUT_GRACE = Duration.ofSeconds(1);

  private final Supplier<HttpClient> factory;
  private final ExecutorService helpers =
      Executors.newCachedThreadPool(Threads.factory("http", true));
  private HttpClient current;

  Transport(Supplier<HttpClient> factory) {
    this.factory = factory;
  }

  /** An HttpClient has a thread, so only the first request creates one. */
  public synchronized HttpClient client() {
    if (current == null) {
      current = factory.get();
    }
    return current;
  }

  /** Sends a request, and reads the whole response within some seconds. */
  HttpResponse<String> send(HttpRequest.Builder builder, double seconds)
      throws IOException, InterruptedException {
    if (Thread.interrupted()) {
      throw new InterruptedException();
    }
    HttpClient client = client();
    double deadline = Clock.now() + seconds;
    Duration timeout = Duration.ofNanos(Clock.nanos(seconds));
    HttpRequest request = builder.timeout(timeout).build();
    Future<HttpResponse<String>> response =
        helpers.submit(() -> client.send(request, head -> new TimedBody(deadline)));
    try {
      return response.get(timeout.plus(TIMEOUT_GRACE).toMillis(), TimeUnit.MILLISECONDS);
    } catch (TimeoutException e) {
      discard(client);
      throw new IOException("request timed out", e);
    } catch (ExecutionException e) {
      Throwable cause = e.getCause();
      if (discardIfDead(client, cause) || cause instanceof IOException) {
        throw cause instanceof IOException known ? known : new IOException(cause);
      }
      throw Errors.unchecked(cause);
    } finally {
      response.cancel(true);
    }
  }

  /** Finds out in the background whether the node or the HttpClient is the cause of a silence. */
  public void probe(String url) {
    helpers.execute(() -> {
      try {
        send(HttpRequest.newBuilder(URI.create(url + "/readyz")), 1);
      } catch (IOException | InterruptedException e) {
        Log.debug("No response from " + url + ": " + e);
      }
    });
  }

  /** Reports whether an error comes from the HttpClient itself instead of the network. */
  public boolean discardIfDead(HttpClient client, Throwable error) {
    boolean isDead = Causes.chain(error).stream().anyMatch(Transport::isSignOfDeath);
    if (isDead) {
      discard(client);
    }
    return isDead;
  }

  private static boolean isSignOfDeath(Throwable error) {
    return error instanceof OutOfMemoryError
        || error instanceof RejectedExecutionException
        || error instanceof ClosedSelectorException
        || Causes.message(error).contains("selector manager closed");
  }

  /** If the client is alive after all, its open requests and streams go on. */
  private synchronized void discard(HttpClient client) {
    if (client.equals(current)) {
      current = null;
    }
  }
}
