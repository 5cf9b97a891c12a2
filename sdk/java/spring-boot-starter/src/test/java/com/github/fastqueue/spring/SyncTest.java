package com.github.fastqueue.spring;

import static org.assertj.core.api.Assertions.assertThat;

import com.github.fastqueue.FastQueue;
import com.github.fastqueue.JobQueue;
import com.github.fastqueue.JobStatus;
import com.jayway.jsonpath.JsonPath;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.boot.ApplicationRunner;
import org.springframework.boot.SpringApplication;
import org.springframework.context.annotation.Bean;

/** The listeners and the creates of beans declare an app, which a sync or an export deploys. */
class SyncTest extends ProcessFixture {
  private static final String SYNC = "--fastqueue.sync.enabled=true";

  static class Program {
    public static void main(String[] args) throws Exception {
      Class<?>[] sources = {Class.forName(args[0]), FastQueueAutoConfiguration.class};
      SpringApplication.run(sources, args);
    }
  }

  static class First {
    @Bean
    JobQueue<String, String> own(FastQueue client, @Value("${q}") String name) {
      client.textQueue(name + "-topic").create(s -> s.topic(true));
      client.textQueue(name + "-foreign").create();
      return client.textQueue(name).create(s -> s.maxPerSecond(5).topics(name + "-topic"));
    }

    @Bean
    JobQueue<String, String> temporary(FastQueue client) {
      var cache = client.textQueue("cache." + UUID.randomUUID());
      return cache.create(s -> s.deleteWhenIdle(Duration.ofMinutes(1)));
    }

    @Bean
    ApplicationRunner runner() {
      return arguments -> System.out.println("EFFECT of a runner");
    }

    @FastQueueListener(queue = "#{@temporary.name()}")
    void clear() {}

    @FastQueueListener(queue = "${q}")
    @FastQueueSchedule(cron = "@yearly")
    void run() {}

    @FastQueueListener(queue = "${q}-old")
    @FastQueueSchedule(cron = "@yearly", name = "${q}-yearly")
    void old() {}
  }

  static class Second {
    @FastQueueListener(queue = "${q}")
    void run() {}
  }

  @Test
  void syncChangesWhatIsDeclaredAndPruneWhatIsGone() throws Exception {
    var foreign = create(name + "-foreign", 3);
    var ready = queue.send("1");
    assertThat(deploy(0, First.class, SYNC))
        .contains("create queue " + name + "-old", "max_per_second: 0 -> 5")
        .doesNotContain("EFFECT", "cache.");
    assertThat(ready.status().state()).isEqualTo(JobStatus.State.READY);
    assertThat(queue.details()).containsEntry("topics", List.of(name + "-topic"));
    assertThat(app(queue)).isEqualTo(name + "/java");
    assertThat(foreign.details()).containsEntry("max_attempts", 3L);
    assertThat(app(foreign)).isNull();

    assertThat(deploy(0, Second.class, SYNC)).contains("No job type handles " + name + "-old");
    assertThat(queue.details())
        .containsEntry("max_per_second", 5L)
        .containsEntry("topics", List.of());
    assertThat(List.of(isPaused(name), isPaused(name + "-yearly"))).containsExactly(true, false);

    deploy(0, Second.class, SYNC, "--fastqueue.sync.prune=true");
    assertThat(queue.details()).containsEntry("max_per_second", 0L);
    assertThat(isPaused(name + "-yearly")).isTrue();

    start(First.class); // an old instance that restarts undoes nothing
    assertThat(queue.details())
        .containsEntry("max_per_second", 0L)
        .containsEntry("topics", List.of());
    assertThat(isPaused(name)).isTrue();
  }

  @Test
  void exportNeedsNoNodeAndLeavesNothingForASync() throws Exception {
    var foreign = create(name + "-foreign", 3);
    Path file = folder.resolve("queues.json");
    deploy(
        0,
        First.class,
        "--fastqueue.export.file=" + file,
        "--fastqueue.url=http://127.0.0.1:" + freePort());
    List<String> names = JsonPath.read(Files.readString(file), "$.queues[*].name");
    assertThat(names).containsExactly(name, name + "-old", name + "-topic");
    fastqueue("apply", "-f", file.toString());
    assertThat(queue.details())
        .containsEntry("max_per_second", 5L)
        .containsEntry("keep_finished", 86_400L);
    assertThat(foreign.details()).containsEntry("max_attempts", 3L);
    assertThat(deploy(0, First.class, SYNC)).contains("Nothing to change.");
  }

  @Test
  void syncThatCannotKnowOrChangeTheAppFails() throws Exception {
    assertThat(deploy(1, Second.class, SYNC, "--spring.application.name="))
        .contains("Set spring.application.name or fastqueue.app-name");
    assertThat(deploy(1, Second.class, SYNC, "--fastqueue.listeners.enabled=false"))
        .contains("needs the listeners");
    String key = "--fastqueue.api-key=" + NODE.createApiKey("receive " + name);
    assertThat(deploy(1, First.class, SYNC, key)).contains("manage " + name);
  }

  @Test
  void startNamesItsAppOnlyIfItHasAUsableName() {
    start(Second.class).close();
    set("spring.application.name=team/shop");
    start(Second.class).close();
    assertThat(app(queue)).isNull();
    set("spring.application.name=My Shop");
    start(Second.class);
    assertThat(app(queue)).isEqualTo("My Shop/java");
  }

  @Test
  void namedApplicationListensToAnOperatorsQueueWithoutManage() {
    queue.delete();
    queue.create(s -> s.fifo(true));
    set("fastqueue.app-name=" + name, "fastqueue.api-key=" + NODE.createApiKey("receive " + name));
    try (var warnings = new Warnings()) {
      assertThat(start(Second.class).getBean(Listeners.class).isRunning()).isTrue();
      assertThat(warnings.with(name)).isEmpty();
    }
  }

  private String deploy(int exitCode, Class<?> version, String... more) throws Exception {
    var arguments = new ArrayList<>(List.of(Program.class.getName(), version.getName()));
    arguments.add(0, "-Dspring.application.name=" + name);
    arguments.add("--q=" + name);
    arguments.addAll(List.of(more));
    return java(exitCode, CLASS_PATH, arguments.toArray(String[]::new));
  }

  private static Object app(JobQueue<?, ?> queue) {
    return ((Map<?, ?>) queue.details().get("tags")).get("fastqueue.app");
  }

  private static boolean isPaused(String schedule) throws Exception {
    String all = fastqueue("schedule", "list", "--output", "json");
    List<Boolean> paused = JsonPath.read(all, "$..[?(@.name == '" + schedule + "')].paused");
    return paused.get(0);
  }
}
