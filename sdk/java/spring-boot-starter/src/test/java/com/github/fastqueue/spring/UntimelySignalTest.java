package com.github.fastqueue.spring;

import static org.assertj.core.api.Assertions.assertThat;

import com.github.fastqueue.JobStatus;
import java.io.IOException;
import java.nio.file.Path;
import java.util.concurrent.CountDownLatch;
import java.util.logging.LogRecord;
import java.util.logging.Logger;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.ImportAutoConfiguration;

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
      Thread.sleep(600_000);
    }

    /** A listener logs this line when it already runs jobs, but before its start has ended. */
    private static boolean holdStart(LogRecord line) {
      if (line.getMessage().contains("listens to the queue")) {
        System.out.println("the start hangs");
        try {
          Thread.sleep(600_000);
        } catch (InterruptedException e) {
          Thread.currentThread().interrupt();
        }
      }
      return true;
    }

    public static void main(String[] args) throws InterruptedException {
      if (args[0].equals("start")) {
        LOG.setFilter(Application::holdStart);
        SpringApplication.run(Application.class, args);
      } else {
        var context = SpringApplication.run(Application.class, args);
        BEGUN.await();
        context.close();
      }
    }
  }

  @Test
  void duringTheStart() throws Exception {
    expectDrain("start", "the start hangs");
  }

  @Test
  void duringTheClose() throws Exception {
    expectDrain("close", "Stopping: waiting");
  }

  private void expectDrain(String phase, String lineBeforeSignal) throws Exception {
    var job = queue.send("long");
    Path log = folder.resolve("log");
    Process process = launch(phase, log);
    try {
      eventually(() -> assertThat(log).content().contains("begun: long", lineBeforeSignal));
      process.destroy();
      eventually(() -> assertThat(process.isAlive()).isFalse());
      assertThat(job.status().state()).isEqualTo(JobStatus.State.READY);
    } finally {
      process.destroyForcibly().waitFor();
    }
  }

  private Process launch(String phase, Path log) throws IOException {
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
            "--fastqueue.listeners.drain-time=3s");
    builder.environment().keySet().removeIf(variable -> variable.startsWith("FASTQUEUE_"));
    builder.environment().put("FASTQUEUE_URL", NODE.url());
    builder.environment().put("FASTQUEUE_API_KEY", NODE.apiKey());
    return builder.redirectErrorStream(true).redirectOutput(log.toFile()).start();
  }
}
