package com.github.fastqueue.spring;

import static org.assertj.core.api.Assertions.assertThat;

import com.github.fastqueue.FastQueue;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.locks.LockSupport;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.ImportAutoConfiguration;

/** Listeners and sends work again after a job has filled the heap of their process. */
@Tag("slow")
class FullHeapTest extends Fixture {
  @TempDir Path folder;

  @ImportAutoConfiguration(FastQueueAutoConfiguration.class)
  static class Application {
    static final CountDownLatch STARTED = new CountDownLatch(1);
    static volatile Object[] rows;
    @Autowired FastQueue client;

    @FastQueueListener(queue = "${q}", text = true)
    String run(String what) throws InterruptedException {
      STARTED.await();
      if (what.equals("fill")) {
        fillHeap();
        reportFreeHeap();
      }
      return what;
    }

    @FastQueueListener(queue = "${q}-other", text = true)
    String other(String target) {
      return client.textQueue(target).send("again").id();
    }

    private static void fillHeap() {
      LockSupport.parkNanos(1); // linking this call needs memory
      for (long end = Long.MAX_VALUE; System.currentTimeMillis() < end; ) {
        try {
          rows = new Object[] {rows};
        } catch (OutOfMemoryError e) {
          end = end == Long.MAX_VALUE ? System.currentTimeMillis() + 8000 : end;
          LockSupport.parkNanos(50_000_000);
        }
      }
      rows = null;
    }

    /** After many futile collections, the JVM can refuse memory although the heap is free again. */
    private static void reportFreeHeap() {
      while (true) {
        try {
          System.out.println("the heap is free");
          return;
        } catch (OutOfMemoryError e) {
          LockSupport.parkNanos(50_000_000);
        }
      }
    }

    public static void main(String[] args) {
      SpringApplication.run(Application.class, args);
      STARTED.countDown();
    }
  }

  @Test
  @Timeout(240)
  void allListenersTakeJobsAgain() throws Exception {
    var other = create(name + "-other", 5);
    Path log = folder.resolve("log");
    var builder =
        new ProcessBuilder(
            System.getProperty("java.home") + "/bin/java",
            "-XX:TieredStopAtLevel=1",
            "-Xmx48m",
            "-XX:+UseG1GC",
            "-cp",
            System.getProperty("java.class.path"),
            Application.class.getName(),
            "--q=" + name);
    builder.environment().keySet().removeIf(variable -> variable.startsWith("FASTQUEUE_"));
    builder.environment().put("FASTQUEUE_URL", NODE.url());
    builder.environment().put("FASTQUEUE_API_KEY", NODE.apiKey());
    Process process = builder.redirectErrorStream(true).redirectOutput(log.toFile()).start();
    try {
      assertThat(run("first")).isEqualTo("first");
      queue.send("fill");
      // The garbage collections take as long as the machine needs. Only the recovery has a limit.
      while (!Files.readString(log).contains("the heap is free")) {
        assertThat(process.isAlive()).as("the application runs").isTrue();
        Thread.sleep(100);
      }
      String sent = other.send(name).result(PATIENCE);
      assertThat(queue.job(sent).result(PATIENCE)).isEqualTo("again");
    } finally {
      process.destroyForcibly().waitFor();
      System.out.println(Files.readString(log));
    }
  }
}
