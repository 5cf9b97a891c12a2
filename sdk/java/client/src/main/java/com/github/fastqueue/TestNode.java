package com.github.fastqueue;

import com.github.fastqueue.internal.http.ApiClient;
import com.github.fastqueue.internal.http.Request;
import com.github.fastqueue.internal.util.Checks;
import com.github.fastqueue.internal.util.Clock;
import com.github.fastqueue.internal.util.Errors;
import com.github.fastqueue.internal.util.Fields;
import com.github.fastqueue.internal.util.Log;
import com.github.fastqueue.internal.worker.IsolationGate;
import com.github.fastqueue.internal.worker.QueueSlots;
import com.github.fastqueue.internal.worker.StopSignals;
import java.io.File;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.UUID;

/**
 * A real node in a temporary folder, for tests. The jar does not contain the server: it is the
 * program in the system property {@code fastqueue.program}, or else {@code fastqueue} in the PATH.
 */
public final class TestNode implements AutoCloseable {
  private static final double START_SECONDS = 60;
  private static final int ATTEMPTS = 5; // another program can take a free port first

  private final Path folder;
  private final Process process;
  private final String url;
  private final String password = UUID.randomUUID().toString();
  private final Runnable removeHook;
  private String apiKey;

  private TestNode(List<String> flags) throws IOException {
    String program = System.getProperty("fastqueue.program", "fastqueue");
    String address = freeAddress();
    url = "http://" + address;
    folder = Files.createTempDirectory("fastqueue-");
    var command =
        new ArrayList<>(
            List.of(
                program,
                "serve",
                "--data-dir",
                folder.resolve("data").toString(),
                "--http-addr",
                address,
                "--cluster-addr",
                freeAddress(),
                "--disk-reserve",
                "1MiB",
                "--segment-bytes",
                "4MiB"));
    command.addAll(flags);
    ProcessBuilder builder =
        new ProcessBuilder(command)
            .redirectErrorStream(true)
            .redirectOutput(folder.resolve("log").toFile());
    builder.environment().keySet().removeIf(name -> name.startsWith("FASTQUEUE_"));
    builder.environment().put("FASTQUEUE_ADMIN_PASSWORD", password);
    builder.environment().put("FASTQUEUE_CONFIG", ProcessBuilder.Redirect.DISCARD.file().getPath());
    if (flags.stream().noneMatch(flag -> flag.matches("--?(peers|standby|cluster-addr)(=.*)?"))) {
      builder.environment().put("FASTQUEUE_TEST_CLOCK", "true");
    }
    try {
      process = builder.start();
    } catch (IOException e) {
      deleteFolder();
      throw Errors.invalid(
          "Cannot run \""
              + program
              + "\". Put the program of a release in the PATH, or name it in the system property fastqueue.program.");
    }
    removeHook = StopSignals.onShutdown(this::close);
  }

  /**
   * Starts a node, and waits until it is ready. It ignores your configuration file and variables.
   *
   * @param flags are added to "fastqueue serve"
   */
  public static TestNode start(String... flags) {
    try {
      for (int attempt = 1; ; attempt++) {
        var node = new TestNode(List.of(flags));
        if (node.awaitKey()) {
          return node;
        }
        String log = Files.readString(node.folder.resolve("log"));
        node.close();
        if (attempt == ATTEMPTS || !log.contains("address already in use")) {
          throw Errors.noResponse(
              "The node has not started: " + log.substring(Math.max(log.length() - 2000, 0)));
        }
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    } catch (InterruptedException e) {
      throw Errors.interrupted(e);
    }
  }

  /** Returns the address of the node. */
  public String url() {
    return url;
  }

  /** Returns a key with all rights for queues. */
  public String apiKey() {
    return apiKey;
  }

  /** Creates a key with some rights, such as "send orders". */
  public String createApiKey(String... rights) {
    Fields login =
        api("none")
            .call(
                new Request(
                    "POST",
                    "/v1/auth/login",
                    Map.of("username", "admin", "password", password),
                    Request.Effect.NONE,
                    "access_token"));
    var key = Map.of("name", "test-" + UUID.randomUUID(), "can", List.of(rights), "sqs", false);
    return api(login.text("access_token"))
        .call(new Request("POST", "/v1/auth/api-keys", key, Request.Effect.ONCE, "key"))
        .text("key");
  }

  /** Returns a new client with all rights for queues. */
  public FastQueue client() {
    return FastQueue.create(o -> o.url(url).apiKey(apiKey));
  }

  /**
   * Moves the node's clock from one timer or schedule to the next, and lets the running workers
   * finish their jobs in between. The clock never goes back, not even with {@link #reset}.
   *
   * @param time is rounded up to whole seconds. With zero, this only waits for the workers
   * @return the new time of the node
   * @throws FastQueueException.Conflict if the workers have not finished after 30 seconds
   */
  public Instant advance(Duration time) {
    return advance(time, Duration.ofSeconds(30));
  }

  /** Like {@link #advance(Duration)}, with a limit of up to an hour for the real time. */
  public Instant advance(Duration time, Duration timeout) {
    int limit =
        Checks.range("timeout in seconds", Checks.wholeSeconds("timeout", timeout), 1, 3600);
    var body =
        Map.of(
            "seconds",
            Checks.wholeSeconds("time", time),
            "timeout_seconds",
            limit,
            "workers",
            workedQueues());
    var request = new Request("POST", "/v1/cluster/advance", body, Request.Effect.ONCE, "time");
    Fields response = api(apiKey).call(request.waiting(limit, Clock.NEVER).withoutRetry());
    return response.time("time").orElseThrow();
  }

  /** Deletes all schedules, sets and queues. That ends their workers. */
  public void reset() {
    ApiClient api = api(apiKey);
    for (String kind : List.of("schedules", "sets", "queues")) {
      String query = kind.equals("queues") ? "?details=true&temporary=true" : "";
      List<Fields> items;
      do {
        items = api.call(Request.get("/v1/" + kind + query, kind)).list(kind);
        // Subscribers and members go first.
        items.stream()
            .sorted(Comparator.comparing(item -> item.flag("topic") || item.flag("limiter")))
            .forEach(
                item -> api.delete("/v1/" + kind + "/" + item.text("name"), "queue_not_found"));
      } while (!items.isEmpty());
    }
  }

  /** Ends the node, and deletes its folder. That also happens when the JVM shuts down. */
  @Override
  public synchronized void close() {
    removeHook.run();
    process.destroyForcibly().onExit().join();
    deleteFolder();
  }

  private boolean awaitKey() throws InterruptedException {
    ApiClient api = api("none");
    for (double deadline = Clock.now() + START_SECONDS;
        process.isAlive() && Clock.now() < deadline; ) {
      try {
        api.call(Request.get("/readyz", null).withoutRetry());
        apiKey = createApiKey("manage *");
        return true;
      } catch (FastQueueException e) {
        Clock.sleep(0.02);
      }
    }
    return false;
  }

  /** Returns the queues of this node for which a worker of this JVM runs. */
  private List<String> workedQueues() {
    synchronized (IsolationGate.GATE) {
      return IsolationGate.GATE.members.stream()
          .filter(QueueSlots::wantsJobs)
          .filter(slots -> slots.queue.api.settings.addresses.contains(url))
          .map(slots -> slots.queue.name())
          .distinct()
          .toList();
    }
  }

  private ApiClient api(String key) {
    return FastQueue.create(o -> o.url(url).apiKey(key)).api;
  }

  private void deleteFolder() {
    try (var files = Files.walk(folder)) {
      files.sorted(Comparator.reverseOrder()).map(Path::toFile).forEach(File::delete);
    } catch (IOException e) {
      Log.debug("Cannot delete " + folder + ": " + e);
    }
  }

  private static String freeAddress() throws IOException {
    try (var socket = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
      return "127.0.0.1:" + socket.getLocalPort();
    }
  }
}
