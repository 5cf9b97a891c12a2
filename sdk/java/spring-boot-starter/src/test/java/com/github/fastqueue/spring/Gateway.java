package com.github.fastqueue.spring;

import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.URI;

/** Stands before a test's node, and drops each connection until it is opened. */
final class Gateway implements AutoCloseable {
  private final ServerSocket server = new ServerSocket(0, 50, InetAddress.getLoopbackAddress());
  private final URI node;
  private volatile boolean isOpen;

  Gateway(String nodeUrl) throws IOException {
    node = URI.create(nodeUrl);
    inThread(this::accept);
  }

  String url() {
    return "http://127.0.0.1:" + server.getLocalPort();
  }

  void open() {
    isOpen = true;
  }

  @Override
  public void close() throws IOException {
    server.close();
  }

  private void accept() {
    try {
      while (true) {
        Socket client = server.accept();
        if (isOpen) {
          var toNode = new Socket(node.getHost(), node.getPort());
          inThread(() -> copy(client, toNode));
          inThread(() -> copy(toNode, client));
        } else {
          client.close();
        }
      }
    } catch (IOException expected) {
      // The test has ended.
    }
  }

  private static void copy(Socket from, Socket to) {
    try (from;
        to) {
      from.getInputStream().transferTo(to.getOutputStream());
    } catch (IOException expected) {
      // One side has closed the connection.
    }
  }

  private static void inThread(Runnable task) {
    var thread = new Thread(task, "gateway");
    thread.setDaemon(true);
    thread.start();
  }
}
