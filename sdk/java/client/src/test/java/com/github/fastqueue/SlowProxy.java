package com.github.fastqueue;

import com.github.fastqueue.internal.util.Threads;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.URI;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;

/** Delays everything on its way to a node. */
final class SlowProxy implements AutoCloseable {
  private final ServerSocket server = new ServerSocket(0, 0, InetAddress.getLoopbackAddress());
  private final List<Socket> clients = new CopyOnWriteArrayList<>();

  SlowProxy(TestNode node, Duration delay) throws IOException {
    URI target = URI.create(node.url());
    Threads.start(
        "proxy",
        () -> {
          try {
            while (true) {
              Socket client = server.accept();
              clients.add(client);
              var toNode = new Socket(target.getHost(), target.getPort());
              Threads.start("up", () -> copy(client, toNode, delay));
              Threads.start("down", () -> copy(toNode, client, Duration.ZERO));
            }
          } catch (IOException expected) {
            // The test has ended.
          }
        });
  }

  String url() {
    return "http://127.0.0.1:" + server.getLocalPort();
  }

  /** Ends the open connections, and goes on accepting new ones. */
  void dropConnections() throws IOException {
    for (Socket client : clients) {
      client.close();
    }
  }

  @Override
  public void close() throws IOException {
    server.close();
  }

  private static void copy(Socket from, Socket to, Duration delay) {
    byte[] buffer = new byte[1 << 16];
    try (from;
        to) {
      for (int n; (n = from.getInputStream().read(buffer)) > 0; ) {
        Thread.sleep(delay.toMillis());
        to.getOutputStream().write(buffer, 0, n);
      }
    } catch (IOException | InterruptedException expected) {
      // One side has closed the connection.
    }
  }
}
