package com.github.fastqueue.spring;

import static org.assertj.core.api.Assertions.assertThat;

import com.github.fastqueue.JobStatus;
import java.io.IOException;
import java.nio.file.Path;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.ImportAutoConfiguration;

/** An application without a web server, in a process of its own. */
@Tag("slow")
class ShutdownTest extends Fixture {
  @TempDir Path folder;
  private Process process;

  @ImportAutoConfiguration(FastQueueAutoConfiguration.class)
  static class Application {
    @FastQueueListener(queue = "${q}", text = true)
    void run(String what) throws InterruptedException {
      if (what.equals("exit")) {
        System.exit(3);
      }
      System.out.println("the job has begun");
      Thread.sleep(600_000);
    }

    public static void main(String[] args) {
      SpringApplication.run(Application.class, args);
    }
  }

  private void launch(String drainTime) throws IOException {
    var builder =
        new ProcessBuilder(
            System.getProperty("java.home") + "/bin/java",
            "-XX:TieredStopAtLevel=1",
            "-cp",
            System.getProperty("java.class.path"),
            Application.class.getName(),
            "--q=" + name,
            "--fastqueue.listeners.drain-time=" + drainTime,
            "--fastqueue.listeners.visibility-timeout=2s");
    builder.environment().keySet().removeIf(variable -> variable.startsWith("FASTQUEUE_"));
    builder.environment().put("FASTQUEUE_URL", NODE.url());
    builder.environment().put("FASTQUEUE_API_KEY", NODE.apiKey());
    process =
        builder.redirectErrorStream(true).redirectOutput(folder.resolve("log").toFile()).start();
  }

  @AfterEach
  void kill() throws InterruptedException {
    process.destroyForcibly().waitFor();
  }

  @Test
  void sigtermReturnsALongJobAndLogsIt() throws Exception {
    launch("100ms");
    var job = queue.send("long");
    eventually(() -> assertThat(folder.resolve("log")).content().contains("the job has begun"));
    process.destroy();
    process.waitFor();
    assertThat(job.status().state()).isEqualTo(JobStatus.State.READY);
    assertThat(folder.resolve("log")).content().containsOnlyOnce("returns to its queue");
  }

  /** Otherwise such a job would end every process that takes it, forever. */
  @Test
  void jobThatExitsUsesItsAttempt() throws Exception {
    launch("60s");
    var job = queue.send("exit");
    assertThat(process.waitFor()).isEqualTo(3);
    assertThat(reasonOfDeath(job)).contains("lease_expired");
  }
}
