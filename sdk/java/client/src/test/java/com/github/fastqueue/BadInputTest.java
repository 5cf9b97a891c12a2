package com.github.fastqueue;

import static com.github.fastqueue.Support.assertFails;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;

import com.github.fastqueue.FastQueueException.Auth;
import com.github.fastqueue.FastQueueException.Invalid;
import com.github.fastqueue.FastQueueException.NotFound;
import com.github.fastqueue.FastQueueException.Outcome;
import com.github.fastqueue.FastQueueException.Unavailable;
import com.github.fastqueue.JobStatus.State;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Path;
import java.time.Duration;
import java.time.ZoneOffset;
import java.util.List;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/** Mistakes get a clear message, at the start where possible. */
@ExtendWith(FastQueueExtension.class)
class BadInputTest {
  private static final Handler<String, String> ECHO = (text, job) -> text;

  @Test
  void missingQueueIsNamed(FastQueue client) {
    var missing = client.textQueue("missing");
    assertEachFails(missing, NotFound.class, "Queue \"missing\" not found", "queue.create()");
    var worker = new Worker().add(client.textQueue("present").create(), ECHO).add(missing, ECHO);
    assertFails(NotFound.class, worker::start, "\"missing\"");
    assertFalse(worker.isRunning());
  }

  /** The node confirms the right before it has seen the subscription. */
  @Test
  void startWaitsForTheQueueOnASlowNetwork(TestNode node) throws IOException {
    node.client().textQueue("events").create(s -> s.topic(true));
    try (var proxy = new SlowProxy(node, Duration.ofMillis(300))) {
      var client = FastQueue.create(o -> o.url(proxy.url()).apiKey(node.apiKey()));
      var missing = new Worker().add(client.textQueue("missing"), ECHO);
      assertFails(NotFound.class, missing::start, "\"missing\"");
      assertFalse(missing.isRunning());
      var topic = new Worker().add(client.textQueue("events"), ECHO);
      assertFails(Invalid.class, topic::start, "events is a topic");
    }
  }

  /** A node would see it only after the commit, when the caller can no longer be told. */
  @Test
  void entryForAnOutboxHasTheLimitsOfANode(FastQueue client) {
    var jobs = client.textQueue("jobs").create();
    List<Consumer<SendOptions>> beyond =
        List.of(
            o -> o.priority(10),
            o -> o.priority(-10),
            o -> o.delay(Duration.ofDays(3650).plusSeconds(1)),
            o -> o.attribute("", "v"),
            o -> o.attribute("ä".repeat(129), "v"),
            o -> IntStream.range(0, 11).forEach(i -> o.attribute("a" + i, "v")));
    for (var options : beyond) {
      assertThrows(Invalid.class, () -> jobs.send("a", options));
      assertThrows(Invalid.class, () -> jobs.entry("a", options));
    }
    Consumer<SendOptions> most =
        o -> {
          o.priority(9).delay(Duration.ofDays(3650)).attribute("ä".repeat(128), "");
          IntStream.range(0, 9).forEach(i -> o.attribute("a" + i, "v"));
        };
    assertEquals(State.DELAYED, jobs.send("a", most).status().state());
    assertEquals(9, jobs.entry("a", most).get("Priority"));
  }

  @Test
  void missingRightIsNamed(TestNode node) {
    node.client().textQueue("jobs").create();
    String key = node.createApiKey("send jobs");
    var jobs = FastQueue.create(o -> o.url(node.url()).apiKey(key)).textQueue("jobs").create();
    var job = jobs.send("a");
    assertFails(Auth.class, () -> new Worker().add(jobs, ECHO).start(), "receive jobs");
    assertFails(Auth.class, jobs::delete, "forbidden");
    JobStatus status = node.client().textQueue("jobs").job(job.id()).status();
    assertEquals(List.of(State.READY, 0), List.of(status.state(), status.attempts()));
  }

  @Test
  void wrongKeyIsExplainedButNotShown(TestNode node, @TempDir Path folder) {
    var wrong = FastQueue.create(o -> o.url(node.url()).apiKey("secret")).textQueue("jobs");
    assertEachFails(wrong, Auth.class, "FASTQUEUE_API_KEY");
    var broken = FastQueue.create(o -> o.url(node.url()).apiKey("secret\nline")).textQueue("jobs");
    assertFalse(
        assertFails(Invalid.class, broken::create, "several lines")
            .getMessage()
            .contains("secret"));
    var unread =
        FastQueue.create(o -> o.url(node.url()).apiKeyFile(folder.resolve("gone")))
            .textQueue("jobs");
    assertEachFails(unread, Invalid.class, "Cannot read the API key", "gone");
  }

  @Test
  void noNodeAtTheStart() {
    String url;
    try (var node = TestNode.start()) {
      url = node.url();
    }
    var jobs =
        FastQueue.create(o -> o.url(url).apiKey("key").retryTimeout(Duration.ofMillis(100)))
            .textQueue("jobs");
    assertEachFails(jobs, Unavailable.class, "No response from " + url, "FASTQUEUE_URL");
  }

  @Test
  void serverThatNeverResponds() throws IOException {
    try (var silent = new ServerSocket(0, 10, InetAddress.getLoopbackAddress())) {
      var jobs =
          FastQueue.create(o ->
                  o.url("http://127.0.0.1:" + silent.getLocalPort())
                      .apiKey("key")
                      .timeout(Duration.ofMillis(200))
                      .retryTimeout(Duration.ZERO))
              .textQueue("jobs");
      assertEquals(
          Outcome.UNKNOWN,
          assertFails(Unavailable.class, () -> jobs.send("a"), "No response").outcome());
      assertFails(Unavailable.class, () -> new Worker().add(jobs, ECHO).start(), "No response");
    }
  }

  @Test
  void httpsToAPlainNode(TestNode node) {
    var client =
        FastQueue.create(o -> o.url(node.url().replace("http:", "https:")).apiKey(node.apiKey()));
    assertEachFails(client.textQueue("jobs"), Invalid.class, "does not use TLS");
  }

  @Test
  void wrongUrl() {
    for (String url :
        List.of("localhost:9080", "ftp://node", "http://", "http://node?a", "http://node,")) {
      assertFails(
          Invalid.class, () -> FastQueue.create(o -> o.url(url)), "is not the URL of a node");
    }
    var error =
        assertThrows(Invalid.class, () -> FastQueue.create(o -> o.url("http://me:secret@node")));
    assertFalse(error.getMessage().contains("secret"));
  }

  @Test
  void wrongWorker(FastQueue client) {
    var jobs = client.textQueue("jobs").create();
    assertFails(
        Invalid.class,
        () -> new Worker().add(jobs, ECHO).add(client.textQueue("jobs"), ECHO),
        "jobs has two handlers");
    assertFails(Invalid.class, () -> new Worker().start(), "needs a queue");
    assertFails(
        Invalid.class, () -> new Worker().inOrder().add(jobs, ECHO).start(), "needs concurrency");
    assertFails(
        Invalid.class, () -> jobs.work(ECHO, o -> o.concurrency(0)), "from 1 to 100000, but is 0");
    assertFails(
        Invalid.class,
        () -> jobs.work(ECHO, o -> o.visibilityTimeout(Duration.ofSeconds(1))),
        "from 2 to");
    assertFails(Invalid.class, () -> jobs.work(ECHO, o -> o.timeLimit(Duration.ZERO)), "above 0");
    try (var worker = new Worker().add(jobs, ECHO).start()) {
      assertFails(Invalid.class, worker::start, "only once");
    }
  }

  @Test
  void wrongMessage(FastQueue client) {
    var jobs = client.textQueue("jobs").create();
    assertFails(Invalid.class, () -> client.textQueue("../keys"), "1 to 80 letters");
    assertFails(Invalid.class, () -> jobs.send("x".repeat((1 << 20) + 1)), "1048577 bytes");
    assertFails(Invalid.class, () -> jobs.send("\ud800"), "lone surrogate");
    assertFails(Invalid.class, () -> jobs.send("a", o -> o.delay(Duration.ofSeconds(-1))), "delay");
    assertFails(Invalid.class, () -> jobs.send("a", o -> o.priority(10)), "Priority");
    assertFails(
        Invalid.class,
        () -> jobs.send("a", o -> o.ifExists(SendOptions.IfExists.REPLACE)),
        "needs a key");
    assertFails(
        Invalid.class, () -> jobs.schedule("nightly", "30 0 2 * * *", ZoneOffset.UTC, "a"), "cron");
    assertEquals(0L, jobs.details().get("message_count"));
  }

  /** A send and both ways to run a worker must fail alike. */
  private static void assertEachFails(
      JobQueue<String, String> queue, Class<? extends FastQueueException> type, String... parts) {
    assertEquals(Outcome.NOT_APPLIED, assertFails(type, () -> queue.send("a"), parts).outcome());
    assertFails(type, () -> queue.work(ECHO), parts);
    assertFails(type, () -> new Worker().add(queue, ECHO).start(), parts);
  }
}
