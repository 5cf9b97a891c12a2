package com.github.fastqueue.internal.http;

import com.github.fastqueue.internal.util.Clock;
import com.github.fastqueue.internal.util.Threads;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.URI;
import java.nio.channels.SocketChannel;
import java.nio.channels.UnresolvedAddressException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;

/**
 * Avoids the wait for a dead machine, which sends no reset (sdk/producers.md#a-dead-machine).
 *
 * <p>The JDK's HttpClient neither takes a socket nor says when it has connected. So before a
 * request to a node that has not responded lately, plain TCP connections race, and the winner's
 * node gets the request. The race decides only the order in which a call tries the nodes.
 */
public final class ConnectRace {
  /** The seconds of head start that an attempt to connect has over the next one. */
  public static final double STEP = 0.25;

  private static final double LAST_STEP = 1; // then the request itself waits for its node
  private static final double KEEP_ALIVE = 30; // for which the HttpClient keeps a connection

  private record Result(int position, boolean isConnected) {}

  private final List<String> urls;
  private final Map<Integer, Double> responded = new ConcurrentHashMap<>(); // the time, by node

  ConnectRace(List<String> urls) {
    this.urls = urls;
  }

  /** Records whether the latest request to a node has got a response. */
  void note(int node, boolean hasResponded) {
    responded.put(node, hasResponded ? Clock.now() : Clock.LONG_AGO);
  }

  /** Returns the position of the first of some nodes that accepts a connection, or else 0. */
  int winner(List<Integer> nodes) throws InterruptedException {
    double silence = Clock.now() - responded.getOrDefault(nodes.getFirst(), Clock.LONG_AGO);
    if (nodes.size() == 1 || silence < KEEP_ALIVE) {
      return 0;
    }
    var results = new LinkedBlockingQueue<Result>();
    var attempts = new ArrayList<Thread>();
    try {
      for (int failures = 0; failures < nodes.size(); ) {
        int position = attempts.size();
        if (position < nodes.size()) {
          String url = urls.get(nodes.get(position));
          attempts.add(
              Threads.start("connect", () -> results.add(new Result(position, accepts(url)))));
        }
        boolean isLast = attempts.size() == nodes.size();
        Result result = results.poll(Clock.nanos(isLast ? LAST_STEP : STEP), TimeUnit.NANOSECONDS);
        if (result != null && result.isConnected()) {
          return result.position();
        } else if (result != null) {
          failures++;
        } else if (isLast) {
          break;
        }
      }
      return 0;
    } finally {
      attempts.forEach(Thread::interrupt); // that closes their channels
    }
  }

  private static boolean accepts(String url) {
    URI uri = URI.create(url);
    int defaultPort = uri.getScheme().equals("https") ? 443 : 80;
    int port = uri.getPort() < 0 ? defaultPort : uri.getPort();
    try (var channel = SocketChannel.open()) {
      return channel.connect(new InetSocketAddress(uri.getHost(), port));
    } catch (IOException | UnresolvedAddressException e) {
      return false; // a request to that node will report it
    }
  }
}
