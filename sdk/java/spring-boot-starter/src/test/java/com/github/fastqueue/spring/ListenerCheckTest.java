package com.github.fastqueue.spring;

import static org.assertj.core.api.Assertions.assertThat;

import com.github.fastqueue.FastQueue;
import com.github.fastqueue.Job;
import com.github.fastqueue.JobQueue;
import com.github.fastqueue.JobStatus;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.boot.ApplicationRunner;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.ImportAutoConfiguration;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Import;

/** The check ends its JVM, so it runs in a process of its own. */
class ListenerCheckTest extends Fixture {
  @TempDir Path folder;

  static class Orders {
    @Value("${step:charge}")
    String step;

    @FastQueueListener(queue = "${q}")
    String order(Job job) {
      job.step(step, () -> System.out.println("EFFECT of a step"));
      return job.waitFor("approval", String.class, Duration.ofDays(1));
    }
  }

  @Import(Orders.class)
  @ImportAutoConfiguration(FastQueueAutoConfiguration.class)
  static class Application {
    @Bean
    JobQueue<String, String> orders(FastQueue client, @Value("${q}") String name) {
      return client.textQueue(name).update(s -> s.maxAttempts(9));
    }

    @Bean
    ApplicationRunner runner() {
      return arguments -> System.out.println("EFFECT of a runner");
    }

    public static void main(String[] args) {
      SpringApplication.run(Application.class, args);
    }
  }

  @Test
  void exitCodeTellsWhetherTheCodeFitsAndNothingChanges() throws Exception {
    var old = start(Orders.class);
    var waiting = queue.send("1");
    eventually(() -> assertThat(waiting.status().waiting()).isPresent());
    old.close();
    var ready = queue.send("2");

    assertThat(check("--step=charge", 0)).contains("checked 1 of 1").doesNotContain("EFFECT");
    assertThat(check("--step=pay", 1))
        .contains(waiting.id(), "unsaved step \"pay\"")
        .doesNotContain("EFFECT");
    assertThat(ready.status().state()).isEqualTo(JobStatus.State.READY);
    assertThat(queue.details()).containsEntry("max_attempts", 1L);
  }

  @Test
  void checkThatSeesNothingFails() throws Exception {
    assertThat(check("--fastqueue.listeners.enabled=false", 1)).contains("no listener");
    assertThat(check("--fastqueue.api-key=wrong", 1)).contains("cannot be checked");
  }

  private String check(String argument, int exitCode) throws Exception {
    Path log = folder.resolve("log");
    var builder =
        new ProcessBuilder(
            System.getProperty("java.home") + "/bin/java",
            "-XX:TieredStopAtLevel=1",
            "-cp",
            System.getProperty("java.class.path"),
            Application.class.getName(),
            "--fastqueue.check.enabled=true",
            "--q=" + name,
            argument);
    builder.environment().keySet().removeIf(variable -> variable.startsWith("FASTQUEUE_"));
    builder.environment().put("FASTQUEUE_URL", NODE.url());
    builder.environment().put("FASTQUEUE_API_KEY", NODE.apiKey());
    Process process = builder.redirectErrorStream(true).redirectOutput(log.toFile()).start();
    try {
      assertThat(process.waitFor(PATIENCE.toSeconds(), TimeUnit.SECONDS)).isTrue();
    } finally {
      process.destroyForcibly().waitFor();
    }
    assertThat(process.exitValue()).as(Files.readString(log)).isEqualTo(exitCode);
    return Files.readString(log);
  }
}
