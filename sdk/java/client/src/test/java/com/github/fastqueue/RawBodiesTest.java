package com.github.fastqueue;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.github.fastqueue.internal.stream.RawFrame;
import com.github.fastqueue.internal.util.Threads;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.URI;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.UnaryOperator;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/** Jobs whose bodies cross the stream without JSON escaping. */
@ExtendWith(FastQueueExtension.class)
class RawBodiesTest {
  private static final String RANGE = "\",\"BodyRange\":[0,";

  private final List<String> fromNode = new CopyOnWriteArrayList<>();

  @Test
  void bodiesArriveUnchanged(TestNode node) throws IOException {
    checkDelivery(node, bodies(), bytes -> bytes, bytes -> bytes);
    assertTrue(String.join("", fromNode).contains(RANGE));
  }

  @Test
  void nodeWithoutTheFeatureSendsText(TestNode node) throws IOException {
    checkDelivery(node, bodies(), bytes -> bytes.replace("raw-bodies", "unknown"), bytes -> bytes);
    assertFalse(String.join("", fromNode).contains(RANGE));
  }

  @Test
  void malformedFrameEndsTheConnection(TestNode node) throws IOException {
    var isDamaged = new AtomicBoolean();
    UnaryOperator<String> damage =
        bytes ->
            bytes.contains(RANGE) && !isDamaged.getAndSet(true)
                ? bytes.replace(RANGE + "300", RANGE + "900")
                : bytes;
    checkDelivery(node, List.of("x".repeat(300)), bytes -> bytes, damage);
    assertTrue(isDamaged.get());
    assertTrue(fromNode.stream().filter(bytes -> bytes.startsWith("HTTP/1.1 101")).count() > 1);
  }

  @Test
  void malformedFramesAreRejected() {
    assertEquals("bc", RawFrame.parse(binary("[1,3]")).list("Messages").get(0).text("Body"));
    for (String cut : List.of("", "\0\0", "\0\0\0\3{}", "\0\0\0\1{", "\377\0\0\0{}")) {
      assertNull(RawFrame.parse(cut.getBytes(ISO_8859_1)));
    }
    for (String range :
        List.of("[0,5]", "[-1,1]", "[1,1]", "[1]", "[0,\"x\"]", "[0,2]},{\"BodyRange\":[1,3]")) {
      assertNull(RawFrame.parse(binary(range)), range);
    }
  }

  private static byte[] binary(String range) {
    String json = "{\"Messages\":[{\"BodyRange\":" + range + "}]}";
    byte[] rest = (json + "abcd").getBytes(UTF_8);
    return ByteBuffer.allocate(4 + rest.length).putInt(json.length()).put(rest).array();
  }

  private static List<String> bodies() {
    var all = new ArrayList<>(List.of("x".repeat(255), "x".repeat(256), "€".repeat(349_525)));
    for (String start : List.of("\ufeff", "\0", "größe 😀 \u2028", "{\"a\":\"\\\\\"}\n")) {
      all.add(start);
      all.add(start + "x".repeat(300));
    }
    return all;
  }

  /** Runs jobs through a proxy that can change the bytes, as ISO 8859-1, in each direction. */
  private void checkDelivery(
      TestNode node, List<String> bodies, UnaryOperator<String> up, UnaryOperator<String> down)
      throws IOException {
    node.client().textQueue("jobs").create().sendMany(bodies);
    var received = new CopyOnWriteArrayList<String>();
    try (var server = new ServerSocket(0, 0, InetAddress.getLoopbackAddress())) {
      Threads.start("proxy", () -> accept(server, URI.create(node.url()), up, down));
      String url = "http://127.0.0.1:" + server.getLocalPort();
      FastQueue.create(o -> o.url(url).apiKey(node.apiKey()))
          .textQueue("jobs")
          .work(
              (text, job) -> String.valueOf(received.add(text)),
              o -> o.concurrency(8).visibilityTimeout(Duration.ofSeconds(5)).untilEmpty());
    }
    assertEquals(bodies.stream().sorted().toList(), received.stream().sorted().toList());
  }

  private void accept(
      ServerSocket server, URI target, UnaryOperator<String> up, UnaryOperator<String> down) {
    UnaryOperator<String> recorded =
        bytes -> {
          fromNode.add(bytes);
          return down.apply(bytes);
        };
    try {
      while (true) {
        Socket client = server.accept();
        var toNode = new Socket(target.getHost(), target.getPort());
        Threads.start("up", () -> copy(client, toNode, up));
        Threads.start("down", () -> copy(toNode, client, recorded));
      }
    } catch (IOException expected) {
      // The test has ended.
    }
  }

  private static void copy(Socket from, Socket to, UnaryOperator<String> change) {
    byte[] buffer = new byte[1 << 16];
    try (from;
        to) {
      for (int n; (n = from.getInputStream().read(buffer)) > 0; ) {
        String bytes = change.apply(new String(buffer, 0, n, ISO_8859_1));
        to.getOutputStream().write(bytes.getBytes(ISO_8859_1));
      }
    } catch (IOException expected) {
      // One side has closed the connection.
    }
  }
}
