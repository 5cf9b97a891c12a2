package com.github.fastqueue.spring;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.github.fastqueue.JobStatus;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Scanner;
import java.util.concurrent.CountDownLatch;
import java.util.logging.LogRecord;
import java.util.logging.Logger;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.ImportAutoConfiguration;
import org.springframework.context.event.ContextRefreshedEvent;
import org.springframework.context.event.EventListener;

/** Jobs drain if SIGTERM comes while the main thread starts or closes the context. */
@Tag("slow")
class UntimelySignalTest extends Fixture {
  @TempDir Path folder;

  @ImportAutoConfiguration(FastQueueAutoConfiguration.class)
  static class Application {
    static final Logger LOG = Logger.getLogger("fastqueue");
    static final CountDownLatch BEGUN = new CountDownLatch(1);

    @FastQueueListener(queue = "${q}", text = true)
    void run(String what) throws InterruptedException {
      System.out.println("begun: " + what);
      BEGUN.countDown();
      if (what.equals("exit")) {
        new Scanner(System.in, UTF_8).nextLine();
        System.exit(3);
      }
      Thread.sleep(600_000);
    }

    @FastQueueListener(queue = "${q}-other", text = true, create = true)
    void other(String what) {}

    @EventListener(ContextRefreshedEvent.class)
    void started() {
      System.out.println("the start has ended");
    }

    /** A listener logs this line before its start has ended. */
    private static boolean disturbStart(String phase, LogRecord line) {
      if (line.getMessage().matches(".* listens to the queue .*-other")) {
        try {
          BEGUN.await();
          if (phase.equals("failure")) {
            throw new IllegalStateException("the start fails");
          }
          System.out.println("the start hangs");
          Thread.sleep(600_000);
        } catch (InterruptedException e) {
          Thread.currentThread().interrupt();
        }
      }
      return true;
    }

    public static void main(String[] args) throws InterruptedException {
      if (args[0].equals("close")) {
        var context = SpringApplication.run(Application.class, args);
        BEGUN.await();
        context.close();
      } else {
        LOG.setFilter(line -> disturbStart(args[0], line));
        SpringApplication.run(Application.class, args);
      }
    }
  }

  @Test
  void duringTheStart() throws Exception {
    expectDrain("start", "the start hangs");
    assertThat(folder.resolve("log")).content().doesNotContain("the start has ended");
  }

  @Test
  void afterAFailedStart() throws Exception {
    expectDrain("failure", "Stopping: waiting");
  }

  @Test
  void duringTheClose() throws Exception {
    expectDrain("close", "Stopping: waiting");
  }

  @Test
  void aJobThatExitsDuringTheCloseIsACrash() throws Exception {
    var job = queue.send("exit");
    Path log = folder.resolve("log");
    Process process = launch("close", log, "10m");
    try {
      eventually(() -> assertThat(log).content().contains("Stopping: waiting"));
      process.outputWriter(UTF_8).append('\n').flush();
      eventually(() -> assertThat(process.isAlive()).isFalse());
      assertThat(process.exitValue()).isEqualTo(3);
      assertThat(job.status().attempts()).isEqualTo(1);
    } finally {
      process.destroyForcibly().waitFor();
    }
  }

  private void expectDrain(String phase, String lineBeforeSignal) throws Exception {
    var job = queue.send("long");
    Path log = folder.resolve("log");
    Process process = launch(phase, log, "3s");
    try {
      eventually(() -> assertThat(log).content().contains("begun: long", lineBeforeSignal));
      process.destroy();
      eventually(() -> assertThat(process.isAlive()).isFalse());
      assertThat(process.exitValue()).as("the exit code of SIGTERM").isEqualTo(143);
      assertThat(job.status().state()).isEqualTo(JobStatus.State.READY);
    } finally {
      process.destroyForcibly().waitFor();
    }
  }

  private Process launch(String phase, Path log, String drainTime) throws IOException {
    var builder =
        new ProcessBuilder(
            System.getProperty("java.home") + "/bin/java",
            "-XX:TieredStopAtLevel=1",
            "-cp",
            System.getProperty("java.class.path"),
            Application.class.getName(),
            phase,
            "--q=" + name,
            "--logging.level.fastqueue=INFO",
            "--fastqueue.listeners.drain-time=" + drainTime);
    builder.environment().keySet().removeIf(variable -> variable.startsWith("FASTQUEUE_"));
    builder.environment().put("FASTQUEUE_URL", NODE.url());
    builder.environment().put("FASTQUEUE_API_KEY", NODE.apiKey());
    return builder.redirectErrorStream(true).redirectOutput(log.toFile()).start();
  }
}
