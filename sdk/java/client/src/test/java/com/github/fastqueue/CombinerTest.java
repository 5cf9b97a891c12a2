package com.github.fastqueue;

import static com.github.fastqueue.Support.PATIENCE;
import static com.github.fastqueue.Support.drain;
import static com.github.fastqueue.Support.until;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertNotNull;

import com.github.fastqueue.FastQueueException.Outcome;
import com.github.fastqueue.internal.util.Fields;
import com.github.fastqueue.internal.util.Threads;
import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.function.Consumer;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/** Sends that overlap share requests. A proxy holds the responses until a test releases them. */
@ExtendWith(FastQueueExtension.class)
class CombinerTest {
  private static final HttpClient HTTP =
      HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();

  private final List<Integer> sizes = new CopyOnWriteArrayList<>();
  private final List<Thread> senders = new ArrayList<>();
  private final Map<Integer, JobHandle<String>> handles = new ConcurrentHashMap<>();
  private final Map<Integer, FastQueueException> errors = new ConcurrentHashMap<>();
  private final CountDownLatch released = new CountDownLatch(1);
  // The statuses that replace those of the node for the next batches.
  private final List<Integer> batchStatuses = new CopyOnWriteArrayList<>();
  private volatile boolean isMock;
  private TestNode node;
  private HttpServer proxy;
  private FastQueue client;
  private JobQueue<String, String> direct;

  @BeforeEach
  void start(TestNode given) throws IOException {
    node = given;
    direct = node.client().textQueue("jobs").create();
    proxy = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
    proxy.setExecutor(task -> Threads.start("proxy", task));
    proxy.createContext("/", this::forward);
    proxy.start();
    connect("");
  }

  @AfterEach
  void stop() {
    released.countDown();
    proxy.stop(0);
  }

  @Test
  void sendsShareRequestsAndGetTheirOwnJobs() throws Exception {
    burst(16);
    finish();
    assertEquals(List.of(1, 1, 1, 1, 4, 8), sizes.stream().sorted().toList());
    Map<String, String> stored = stored();
    for (int i = 0; i < 16; i++) {
      assertEquals(String.valueOf(i), stored.get(handles.get(i).id()));
    }
  }

  @Test
  void mockGetsSingleSends() throws Exception {
    isMock = true;
    connect("");
    burst(70);
    finish();
    assertEquals(Collections.nCopies(70, 1), sizes);
  }

  @Test
  void badSendsFailAloneLikeSingleOnes() throws Exception {
    List<Consumer<SendOptions>> bad = List.of(o -> o.priority(99), o -> o.set("missing"));
    for (Consumer<SendOptions> options : bad) {
      burst(7);
      begin("bad", options);
    }
    finish();
    assertEquals(8, Collections.max(sizes));
    for (int i = 0; i < bad.size(); i++) {
      begin("bad", bad.get(i));
      finish();
      assertEquals(errors.get(16 + i).toString(), errors.get(7 + 8 * i).toString());
    }
    assertEquals(14, handles.size());
    assertEquals(14, stored().size());
  }

  @Test
  void oversizedSendsFailAlone() throws Exception {
    direct.update(s -> s.maxMessageBytes(1024));
    burst(6);
    begin("x".repeat(16 << 10), o -> {}); // the largest one that shares a request
    begin("x".repeat(200_000), o -> {}); // fits no batch
    burst(1);
    finish();
    assertEquals(List.of(1, 1, 1, 1, 1, 4), sizes.stream().sorted().toList());
    assertEquals("message_too_long", errors.get(6).code());
    assertEquals("message_too_long", errors.get(7).code());
    assertEquals(7, handles.size());
    assertEquals(7, stored().size());
  }

  @Test
  void batchesAreSmall() throws Exception {
    for (int i = 0; i < 16; i++) {
      begin("x".repeat(16_000), o -> {});
    }
    finish();
    assertEquals(7, Collections.max(sizes));
    assertEquals(16, handles.size());
  }

  @Test
  void doubtRemainsAfterTheLastSuccessOfABatch() throws Exception {
    batchStatuses.add(502);
    burst(5);
    begin("bad", o -> o.set("missing"));
    burst(1);
    begin("bad", o -> o.set("missing"));
    finish();
    assertEquals(2, Collections.frequency(sizes, 4));
    assertEquals(6, handles.size());
    assertEquals(Outcome.NOT_APPLIED, errors.get(5).outcome());
    assertEquals(Outcome.UNKNOWN, errors.get(7).outcome());
  }

  @Test
  void retryRepeatsTheBatch() throws Exception {
    batchStatuses.add(502);
    burst(8);
    finish();
    assertEquals(2, Collections.frequency(sizes, 4));
    assertEquals(8, handles.size());
    assertEquals(8, stored().size());
  }

  @Test
  void badSendFailsAloneAfterALostResponse() throws Exception {
    batchStatuses.add(502);
    burst(7);
    begin("bad", o -> o.priority(99));
    finish();
    assertEquals(2, Collections.frequency(sizes, 4));
    assertEquals(1, errors.size());
    assertInstanceOf(FastQueueException.Invalid.class, errors.get(7));
    assertEquals(Outcome.NOT_APPLIED, errors.get(7).outcome());
    assertEquals(7, stored().size());
  }

  @Test
  void badSendFailsAloneAfterAnInterrupt() throws Exception {
    burst(7);
    begin("bad", o -> o.priority(99));
    until("the node has the batch", () -> sizes.contains(4));
    assertEquals(Outcome.UNKNOWN, interrupt(4)); // makes the request of the batch
    finish();
    assertInstanceOf(FastQueueException.Invalid.class, errors.get(7));
    assertEquals("012356", String.join("", stored().values().stream().sorted().toList()));
  }

  @Test
  void batchThatMayBeStoredIsNotSentAgainInParts() throws Exception {
    batchStatuses.addAll(List.of(502, 413));
    burst(8);
    finish();
    assertEquals(4, errors.size());
    for (FastQueueException error : errors.values()) {
      assertInstanceOf(FastQueueException.Unavailable.class, error);
      assertEquals(Outcome.UNKNOWN, error.outcome());
    }
    assertEquals(8, stored().size());
  }

  @Test
  void interruptedSendsEndAlone() throws Exception {
    burst(10);
    until("the node has the batch", () -> sizes.contains(4));
    assertEquals(Outcome.NOT_APPLIED, interrupt(8)); // in the line
    assertEquals(Outcome.UNKNOWN, interrupt(5)); // in the batch
    assertEquals(Outcome.UNKNOWN, interrupt(4)); // makes the request of the batch
    finish();
    assertEquals(2, Collections.frequency(sizes, 4));
    assertEquals(7, handles.size());
    assertEquals("012345679", String.join("", stored().values().stream().sorted().toList()));
  }

  @Test
  void batchWithoutCallersFreesItsPlace() throws Exception {
    burst(8);
    until("five requests hang", () -> sizes.size() == 5);
    for (int i = 7; i >= 0; i--) {
      assertEquals(Outcome.UNKNOWN, interrupt(i));
    }
    burst(4);
    until("four more requests begin", () -> sizes.size() == 9);
    finish();
    assertEquals(4, handles.size());
    assertEquals(12, stored().size());
  }

  @Test
  void interruptLeavesAFrozenNode() throws Exception {
    connect("," + node.url());
    burst(9);
    until("five requests hang", () -> sizes.size() == 5);
    assertEquals(Outcome.NOT_APPLIED, interrupt(8));
    assertNotNull(client.textQueue("jobs").send("next"));
    assertEquals(Map.of(), handles);
    finish();
  }

  private void connect(String moreUrls) {
    String url = "http://127.0.0.1:" + proxy.getAddress().getPort() + moreUrls;
    client = FastQueue.create(o -> o.url(url).apiKey(node.apiKey()).timeout(PATIENCE));
    // Sends stay in the line for as long as a test needs. systemtest/producers checks the limit.
    client.combiner.longestWaitMillis = 2 * PATIENCE.toMillis();
    client.textQueue("jobs").details();
  }

  private void burst(int count) throws InterruptedException {
    for (int i = 0; i < count; i++) {
      begin(String.valueOf(senders.size()), o -> {});
    }
  }

  /** Starts a send, and returns when it has its place. */
  private void begin(String body, Consumer<SendOptions> options) throws InterruptedException {
    int index = senders.size();
    Runnable send =
        () -> {
          try {
            handles.put(index, client.textQueue("jobs").send(body, options));
          } catch (FastQueueException e) {
            errors.put(index, e);
          }
        };
    Thread thread = Threads.start("sender", send);
    senders.add(thread);
    var busy = List.of(Thread.State.RUNNABLE, Thread.State.BLOCKED);
    until("the send waits", () -> !busy.contains(thread.getState()));
  }

  private Outcome interrupt(int index) throws InterruptedException {
    senders.get(index).interrupt();
    until("the send fails", () -> errors.containsKey(index));
    assertEquals("interrupted", errors.get(index).code());
    return errors.get(index).outcome();
  }

  private void finish() throws InterruptedException {
    released.countDown();
    until("all sends end", () -> handles.size() + errors.size() == senders.size());
  }

  private Map<String, String> stored() {
    var bodies = new ConcurrentHashMap<String, String>();
    drain(direct, (data, job) -> bodies.computeIfAbsent(job.id(), id -> data));
    return bodies;
  }

  private void forward(HttpExchange exchange) throws IOException {
    try (exchange) {
      String body = new String(exchange.getRequestBody().readAllBytes(), UTF_8);
      HttpRequest.Builder request =
          HttpRequest.newBuilder(URI.create(node.url() + exchange.getRequestURI()))
              .method(exchange.getRequestMethod(), HttpRequest.BodyPublishers.ofString(body))
              .header("X-API-Key", node.apiKey());
      if (!body.isEmpty()) {
        request.header("Idempotency-Key", exchange.getRequestHeaders().getFirst("Idempotency-Key"));
      }
      HttpResponse<byte[]> response =
          HTTP.send(request.build(), HttpResponse.BodyHandlers.ofByteArray());
      int status = response.statusCode();
      byte[] content = response.body();
      if (!body.isEmpty()) {
        int size = Fields.parse(body).list("Entries").size();
        sizes.add(size);
        released.await();
        if (size > 1 && !batchStatuses.isEmpty()) {
          status = batchStatuses.removeFirst();
          content = "<html>".getBytes(UTF_8);
        }
      }
      if (!isMock) {
        exchange
            .getResponseHeaders()
            .put("X-Request-Id", response.headers().allValues("X-Request-Id"));
      }
      exchange.sendResponseHeaders(status, content.length);
      exchange.getResponseBody().write(content);
    } catch (InterruptedException e) {
      throw new IOException(e);
    }
  }
}
