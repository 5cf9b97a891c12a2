package com.github.fastqueue.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.github.fastqueue.FastQueue;
import com.github.fastqueue.FastQueueException;
import com.github.fastqueue.Job;
import com.github.fastqueue.JobQueue;
import com.jayway.jsonpath.JsonPath;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.context.annotation.Bean;
import org.springframework.core.env.SystemEnvironmentPropertySource;
import org.springframework.scheduling.annotation.Async;

/** Mistakes keep the application from starting, with a message that names the listener. */
class StartTest extends Fixture {
  static class Good {
    @FastQueueListener(queue = "${q}", concurrency = "${slots:1}", timeLimit = "${limit:}")
    int twice(int n) {
      return 2 * n;
    }
  }

  static class TwoPayloads {
    @FastQueueListener(queue = "${q}")
    void run(String path, int width) {}
  }

  static class ReturnsFuture {
    @FastQueueListener(queue = "${q}")
    CompletableFuture<String> run() {
      return new CompletableFuture<>();
    }
  }

  static class IsAsync {
    @Async
    @FastQueueListener(queue = "${q}")
    void run() {}
  }

  static class TextWithRecord {
    @FastQueueListener(queue = "${q}", text = true)
    void run(Image image) {}
  }

  static class UnknownItems<T> {
    @FastQueueListener(queue = "${q}")
    void run(List<T> items) {}
  }

  @Retention(RetentionPolicy.RUNTIME)
  @interface Retryable {}

  static class IsRetried {
    @Retryable
    @FastQueueListener(queue = "${q}")
    void run(Job job) {}
  }

  static class RetriedHelper {
    @Retryable
    void run(Job job) {}
  }

  static class ReturnsFunction {
    @FastQueueListener(queue = "${q}")
    Consumer<Image> run() {
      return image -> {};
    }
  }

  @Retention(RetentionPolicy.RUNTIME)
  @interface SendTo {}

  static class Replies {
    @SendTo
    @FastQueueListener(queue = "${q}")
    void run() {}
  }

  @Retention(RetentionPolicy.RUNTIME)
  @interface SchedulerLock {}

  static class IsLocked {
    @SchedulerLock
    @FastQueueListener(queue = "${q}")
    void run() {}
  }

  static class OnlySchedule {
    @FastQueueSchedule(cron = "@daily")
    void run() {}
  }

  static class MissingProperty {
    @FastQueueListener(queue = "${missing}")
    void run() {}
  }

  @Test
  void wrongSignature() {
    Map.of(
            TwoPayloads.class, "Put several values into a record",
            ReturnsFuture.class, "returns before its work is done",
            IsAsync.class, "@Async would finish the job",
            TextWithRecord.class, "are strings",
            UnknownItems.class, "Name the whole type",
            IsRetried.class, "Let the queue retry it",
            OnlySchedule.class, "also needs @FastQueueListener",
            MissingProperty.class, "${missing}")
        .forEach((type, problem) ->
            assertThat(startFails(type)).contains(type.getName() + ".run is not valid", problem));
  }

  @Test
  void habitsOfOtherLibrariesThatLoseOrRepeatWork() {
    Map.of(
            RetriedHelper.class, "Let the queue retry it",
            ReturnsFunction.class, "returns a function",
            Replies.class, "Use job.send",
            IsLocked.class, "without running it")
        .forEach((type, problem) ->
            assertThat(startFails(type)).contains(type.getName() + ".run", problem));
  }

  @ParameterizedTest
  @ValueSource(strings = {"off", "no", "0"})
  void otherWordsForFalseStartNoListener(String word) {
    set("fastqueue.listeners.enabled=" + word);
    assertThat(start(Good.class).getBean(Listeners.class).isRunning()).isFalse();
  }

  @ParameterizedTest
  @CsvSource({
    "slots=0, concurrency",
    "slots=2-8, concurrency must be a number",
    "limit=30, timeLimit needs a unit",
    "limit=soon, soon",
    "fastqueue.listeners.visibility-timeout=1s, visibilityTimeout"
  })
  void wrongOption(String property, String problem) {
    set(property);
    assertThat(startFails(Good.class)).contains("Good.twice is not valid", problem);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {"fastqueue.key", "fastqueue.listener.enabled", "fastqueue.listeners.concurrency"})
  void unknownPropertyIsNamedWithoutItsValue(String property) {
    set(property + "=secret");
    assertThat(startFails(Good.class)).contains(property).doesNotContain("secret");
  }

  /** Kubernetes sets such variables for a service with the name fastqueue. */
  @Test
  void unknownVariablesAreNoMistake() {
    var context = prepare(Good.class);
    Map<String, Object> variables = Map.of("FASTQUEUE_SERVICE_PORT", "9080");
    context
        .getEnvironment()
        .getPropertySources()
        .addLast(new SystemEnvironmentPropertySource("systemEnvironment", variables));
    context.refresh();
    assertThat(run("2")).isEqualTo("4");
  }

  static class QueueBean {
    @Bean
    JobQueue<String, String> images(FastQueue client) {
      return client.textQueue("images").create();
    }
  }

  @Test
  void errorOfTheClientNamesItsBean() {
    set("fastqueue.api-key=wrong");
    assertThat(startFails(QueueBean.class)).contains("The bean images", "Check fastqueue.api-key");
    set("fastqueue.url=n1:9080");
    assertThat(startFails(Good.class)).contains("\"n1:9080\" is not the URL of a node");
  }

  static class Creator {
    @FastQueueListener(queue = "${created:${q}}", create = true)
    void run() {}
  }

  @Test
  void twoListenersForOneQueue() {
    assertThat(startFails(Good.class, Creator.class))
        .contains("The queue " + name + " has two listeners", "Good.twice", "Creator.run");
  }

  @Test
  void listenerOfATopicFailsAndLeavesNoWorkerBehind() {
    NODE.client().textQueue("topic-" + name).create(s -> s.topic(true));
    set("q=topic-" + name, "created=new-" + name);
    assertThat(startFails(Creator.class, Good.class))
        .contains("Good.twice cannot start", "is a topic");
    assertThat(NODE.client().textQueue("new-" + name).details())
        .containsEntry("name", "new-" + name);
    eventually(() ->
        assertThat(Thread.getAllStackTraces().keySet())
            .noneMatch(t -> t.getName().equals("fastqueue-listener-new-" + name)));
  }

  @Test
  void missingRightLosesNoJob() {
    var job = queue.send("21");
    set("fastqueue.api-key=" + NODE.createApiKey("send " + name));
    assertThat(startFails(Good.class)).contains("Good.twice cannot start", "receive " + name);
    set("fastqueue.api-key=wrong");
    assertThat(startFails(Good.class)).contains("Check fastqueue.api-key");
    set("fastqueue.api-key=" + NODE.createApiKey("receive " + name));
    start(Good.class);
    assertThat(job.result(PATIENCE)).isEqualTo("42");
  }

  @Test
  void noNodeStopsNeitherListenersNorSenders() throws Exception {
    String url = "http://127.0.0.1:" + freePort();
    set("fastqueue.url=" + url, "fastqueue.retry-timeout=100ms");
    var listeners = start(Good.class).getBean(Listeners.class);
    eventually(() -> assertThat(listeners.troubles()).containsKey(name));
    set("fastqueue.listeners.enabled=false");
    var numbers = start(Good.class).getBean(FastQueue.class).queue(name, int.class);
    assertThatThrownBy(() -> numbers.send(1)).isInstanceOf(FastQueueException.Unavailable.class);
  }

  @Test
  void secondAddressAndKeyFile(@TempDir Path folder) throws Exception {
    Path file = Files.writeString(folder.resolve("key"), NODE.apiKey() + "\n");
    set(
        "fastqueue.url=http://127.0.0.1:" + freePort() + ", " + NODE.url(),
        "fastqueue.api-key=",
        "fastqueue.api-key-file=" + file);
    start(Good.class);
    assertThat(run("2")).isEqualTo("4");
  }

  @Test
  void idesGetDescriptionsOfAllProperties() throws Exception {
    var jar = FastQueueProperties.class.getProtectionDomain().getCodeSource().getLocation();
    try (var own = new URLClassLoader(new URL[] {jar}, null);
        var file = own.getResourceAsStream("META-INF/spring-configuration-metadata.json")) {
      String json = new String(file.readAllBytes(), StandardCharsets.UTF_8);
      List<Map<String, Object>> all = JsonPath.read(json, "$.properties");
      String guide = Files.readString(Path.of(System.getProperty("fastqueue.guide")));
      assertThat(all)
          .hasSizeGreaterThan(9)
          .allSatisfy(property -> {
            assertThat(property).containsKey("description");
            assertThat(guide).contains("`" + property.get("name") + "`");
          });
    }
  }
}
