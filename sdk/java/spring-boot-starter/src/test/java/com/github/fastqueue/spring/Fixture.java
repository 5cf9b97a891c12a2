package com.github.fastqueue.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowable;

import com.github.fastqueue.JobHandle;
import com.github.fastqueue.JobQueue;
import com.github.fastqueue.JobStatus;
import com.github.fastqueue.TestNode;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;
import org.awaitility.Awaitility;
import org.awaitility.core.ThrowingRunnable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Timeout;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.context.annotation.Configurations;
import org.springframework.boot.diagnostics.FailureAnalyzer;
import org.springframework.boot.test.util.TestPropertyValues;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.core.env.StandardEnvironment;
import org.springframework.core.io.support.SpringFactoriesLoader;
import org.springframework.util.ClassUtils;

/** Gives each test a queue on a real node, whose name is the property q, and starts contexts. */
@Timeout(120)
abstract class Fixture {
  record Image(String path, int width) {}

  static final Duration PATIENCE = Duration.ofSeconds(60);
  static final TestNode NODE = TestNode.start();
  private static final AtomicInteger QUEUES = new AtomicInteger();

  final String name = "q" + QUEUES.incrementAndGet();

  /** Sends and reads the JSON as it is. A job has one attempt. */
  final JobQueue<String, String> queue = create(name, 1);

  final List<ConfigurableApplicationContext> contexts = new ArrayList<>();
  private final List<String> properties = new ArrayList<>();

  @AfterEach
  void closeContexts() {
    contexts.forEach(ConfigurableApplicationContext::close);
  }

  static JobQueue<String, String> create(String name, int attempts) {
    return NODE.client()
        .textQueue(name)
        .create(s ->
            s.maxAttempts(attempts).retryDelay(Duration.ZERO).keepFinished(Duration.ofHours(1)));
  }

  /** Adds properties to the contexts that follow. */
  void set(String... pairs) {
    properties.addAll(List.of(pairs));
  }

  TestPropertyValues properties() {
    return TestPropertyValues.of(
            "q=" + name, "fastqueue.url=" + NODE.url(), "fastqueue.api-key=" + NODE.apiKey())
        .and(properties.stream());
  }

  /** Returns a context with the starter and Boot's mapper, which has not started. */
  AnnotationConfigApplicationContext prepare(Class<?>... beans) {
    var context = new AnnotationConfigApplicationContext();
    contexts.add(context);
    context
        .getEnvironment()
        .getPropertySources()
        .remove(StandardEnvironment.SYSTEM_ENVIRONMENT_PROPERTY_SOURCE_NAME);
    properties().applyTo(context);
    Stream.of(beans).forEach(context::register);
    Class<?> jackson =
        present(
            "org.springframework.boot.jackson.autoconfigure.JacksonAutoConfiguration",
            "org.springframework.boot.autoconfigure.jackson.JacksonAutoConfiguration");
    Class<?> ssl = present("org.springframework.boot.autoconfigure.ssl.SslAutoConfiguration");
    context.register(
        Configurations.getClasses(
            AutoConfigurations.of(FastQueueAutoConfiguration.class, jackson, ssl)));
    return context;
  }

  AnnotationConfigApplicationContext start(Class<?>... beans) {
    var context = prepare(beans);
    context.refresh();
    return context;
  }

  /** Returns the message that Boot prints for a start that must fail. */
  String startFails(Class<?>... beans) {
    Throwable failure = catchThrowable(() -> start(beans));
    assertThat(failure).isNotNull();
    return SpringFactoriesLoader.forDefaultResourceLocation()
        .load(FailureAnalyzer.class, (type, needsAContext, error) -> {})
        .stream()
        .map(analyzer -> analyzer.analyze(failure))
        .filter(Objects::nonNull)
        .findFirst()
        .orElseThrow(() -> new AssertionError("Boot prints only a stack trace", failure))
        .getDescription();
  }

  String run(String json) {
    return queue.send(json).result(PATIENCE);
  }

  static String reasonOfDeath(JobHandle<?> job) {
    eventually(() -> assertThat(job.status().hasEnded()).isTrue());
    assertThat(job.status().state()).isEqualTo(JobStatus.State.DEAD);
    return job.status().reason().orElseThrow();
  }

  static void eventually(ThrowingRunnable assertion) {
    Awaitility.await()
        .atMost(PATIENCE)
        .pollInterval(Duration.ofMillis(20))
        .untilAsserted(assertion);
  }

  /** Returns the first class that this version of Boot has. */
  static Class<?> present(String... names) {
    return Stream.of(names)
        .filter(one -> ClassUtils.isPresent(one, null))
        .findFirst()
        .map(one -> ClassUtils.resolveClassName(one, null))
        .orElseThrow();
  }

  static int freePort() throws IOException {
    try (var socket = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
      return socket.getLocalPort();
    }
  }

  /** Runs the command line against the node, and returns its output. */
  static String fastqueue(String... arguments) throws Exception {
    var command = new ArrayList<>(List.of(System.getProperty("fastqueue.program", "fastqueue")));
    command.addAll(List.of(arguments));
    var builder = new ProcessBuilder(command);
    builder.environment().keySet().removeIf(variable -> variable.startsWith("FASTQUEUE_"));
    builder.environment().put("FASTQUEUE_CONFIG", "/dev/null");
    builder.environment().put("FASTQUEUE_URL", NODE.url());
    builder.environment().put("FASTQUEUE_API_KEY", NODE.apiKey());
    return output(builder);
  }

  static String output(ProcessBuilder builder) throws Exception {
    Process process = builder.redirectErrorStream(true).start();
    String output = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
    assertThat(process.waitFor()).as("%s: %s", builder.command(), output).isZero();
    return output;
  }
}
