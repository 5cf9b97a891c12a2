package com.github.fastqueue.spring;

import static org.assertj.core.api.Assertions.assertThat;

import com.github.fastqueue.FastQueue;
import com.github.fastqueue.Job;
import com.github.fastqueue.JobHandle;
import com.github.fastqueue.JobQueue;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.context.annotation.Bean;

/** The settings and retry rules that listeners get by default. */
class AppDefaultsTest extends Fixture {
  static class Caller {
    @FastQueueListener(queue = "${q}", concurrency = "3")
    void run(String how, Job job) {
      var later = NODE.client().textQueue(job.queue() + "-later");
      switch (how) {
        case "call" -> job.call("child", later, "a");
        case "step" -> job.step("tell", () -> job.send(later, "a"));
        case "undo" -> job.step("charge", () -> {}, o -> o.onRollback(later, "a"));
        default -> job.send(later, "a");
      }
    }
  }

  static class Chosen {
    @Bean
    JobQueue<String, String> own(FastQueue client, @Value("${q}") String name) {
      client.textQueue(name + "-topic").create(s -> s.topic(true));
      return client.textQueue(name).create(s -> s.maxAttempts(0).retryDelay(Duration.ofHours(2)));
    }
  }

  @Test
  void listenerCreatesItsQueueAndARestartUndoesNoDeploy() {
    queue.delete();
    start(Caller.class).close();
    assertThat(queue.details())
        .containsEntry("max_length", 1_000_000L)
        .containsEntry("keep_finished", 86_400L)
        .containsEntry("max_attempts", 20L)
        .containsEntry("max_retry_delay", 3600L);
    queue.update(s -> s.maxAttempts(8));
    start(Caller.class);
    assertThat(queue.details()).containsEntry("max_attempts", 8L);
  }

  @Test
  void settingsOfABeanWinWithoutAWarning() {
    queue.delete();
    try (var warnings = new Warnings()) {
      start(Chosen.class, Caller.class);
      assertThat(warnings.with("other settings")).isEmpty();
    }
    assertThat(queue.details())
        .containsEntry("keep_finished", 86_400L)
        .containsEntry("max_attempts", 0L)
        .containsEntry("max_retry_delay", 7200L);
  }

  @Test
  void invalidPayloadAndCallToAMissingQueueAreRetried() {
    startWithLateRetries();
    awaitsRetry(queue.send("{\"new\": 1}"), "invalid_payload:");
    awaitsRetry(queue.send("null"), "invalid_payload:");
    awaitsRetry(queue.send("\"call\""), "queue_not_found:");
  }

  @Test
  @Tag("slow") // each job first waits 15 seconds for the queue
  void sendsToAMissingQueueAreRetried() {
    startWithLateRetries();
    queue
        .sendMany(List.of("\"send\"", "\"step\"", "\"undo\""))
        .forEach(job -> awaitsRetry(job, "queue_not_found:"));
  }

  private void startWithLateRetries() {
    queue.update(s -> s.maxAttempts(2).retryDelay(Duration.ofMinutes(5)));
    start(Caller.class);
  }

  private static void awaitsRetry(JobHandle<?> job, String reason) {
    eventually(() -> assertThat(job.status().toString()).contains(reason, "DELAYED"));
  }
}
