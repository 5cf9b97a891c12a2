package com.github.fastqueue;

import static com.github.fastqueue.Support.PATIENCE;
import static com.github.fastqueue.Support.until;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTimeoutPreemptively;

import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ForkJoinPool;
import java.util.concurrent.ForkJoinTask;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/** The client and its leases outlast trouble in threads that belong to the JDK. */
@Tag("slow")
@Timeout(120)
@ExtendWith(FastQueueExtension.class)
class RecoveryTest {
  @TempDir Path folder;

  @Test
  void sendReplacesADeadHttpClient(TestNode node) throws Exception {
    var jobs = queueWithADeadHttpClient(node);
    assertTimeoutPreemptively(Duration.ofSeconds(20), () -> jobs.send("a"));
    assertEquals(1L, jobs.details().get("message_count"));
  }

  @Test
  void workerReplacesADeadHttpClient(TestNode node) throws Exception {
    var jobs = queueWithADeadHttpClient(node);
    var job = node.client().textQueue("jobs").send("a", Support::keep);
    try (var worker = new Worker().add(jobs, (text, running) -> text)) {
      worker.start();
      assertEquals("a", job.result(PATIENCE));
    }
  }

  /** An interrupt ends the selector thread of an HttpClient, as an OutOfMemoryError does. */
  private static JobQueue<String, String> queueWithADeadHttpClient(TestNode node)
      throws InterruptedException {
    Set<Thread> before = Thread.getAllStackTraces().keySet();
    var client =
        FastQueue.create(
            o -> o.url(node.url()).apiKey(node.apiKey()).timeout(Duration.ofSeconds(3)));
    var jobs = client.textQueue("jobs").create();
    Thread selector =
        Thread.getAllStackTraces().keySet().stream()
            .filter(one -> !before.contains(one) && one.getName().endsWith("SelectorManager"))
            .findFirst()
            .orElseThrow();
    selector.interrupt();
    selector.join();
    return jobs;
  }

  /** Needs its own JVM, because it blocks the common pool. */
  @Test
  void leasesOutlastAReconnectionWhileTheCommonPoolIsBusy() throws Exception {
    Path log = folder.resolve("log");
    Process process =
        new ProcessBuilder(
                System.getProperty("java.home") + "/bin/java",
                "-XX:TieredStopAtLevel=1",
                "-Dfastqueue.program=" + System.getProperty("fastqueue.program", "fastqueue"),
                "-cp",
                System.getProperty("java.class.path"),
                BusyPool.class.getName())
            .redirectErrorStream(true)
            .redirectOutput(log.toFile())
            .start();
    try {
      assertEquals(0, process.waitFor(), Files.readString(log));
    } finally {
      process.destroy();
    }
  }

  /**
   * While there is no stream, one job runs, one finishes, one saves a step and one is cancelled.
   */
  static final class BusyPool {
    private static final Duration LEASE = Duration.ofSeconds(6);
    private final CountDownLatch began = new CountDownLatch(4);
    private final CountDownLatch disconnected = new CountDownLatch(1);
    private final CountDownLatch poolIsFree = new CountDownLatch(1);
    private final List<String> interrupted = new CopyOnWriteArrayList<>();

    public static void main(String[] args) throws Exception {
      try (var node = TestNode.start();
          var proxy = new SlowProxy(node, Duration.ZERO);
          var worker = new Worker()) {
        new BusyPool().check(node, proxy, worker);
      }
    }

    private void check(TestNode node, SlowProxy proxy, Worker worker) throws Exception {
      var direct = node.client().textQueue("jobs").create();
      var sent = direct.sendMany(List.of("runs", "finishes", "saves"), Support::keep);
      var cancelled = direct.send("cancelled");
      var jobs = FastQueue.create(o -> o.url(proxy.url()).apiKey(node.apiKey())).textQueue("jobs");
      worker.add(jobs, this::handle, o -> o.concurrency(4).visibilityTimeout(LEASE)).start();
      began.await();
      try {
        occupyPool();
        proxy.dropConnections();
        until("the stream has ended", () -> !worker.isConnected());
        disconnected.countDown();
        cancelled.cancel();
        Thread.sleep(2 * LEASE.toMillis());
        assertFalse(worker.isConnected());
        sent.forEach(job -> assertEquals(JobStatus.State.LEASED, job.status().state()));
        assertEquals(List.of("cancelled"), interrupted);
      } finally {
        poolIsFree.countDown();
      }
      for (var job : sent) {
        assertEquals("attempt 1", job.result(PATIENCE));
        assertEquals(List.of(), job.status().errors());
      }
    }

    private String handle(String what, Job job) throws InterruptedException {
      began.countDown();
      try {
        disconnected.await();
        if (what.equals("saves")) {
          job.step("save", () -> {});
        } else if (!what.equals("finishes")) {
          poolIsFree.await();
        }
      } catch (InterruptedException e) {
        interrupted.add(what);
        throw e;
      }
      return "attempt " + job.attempt();
    }

    private void occupyPool() throws InterruptedException {
      int threads = ForkJoinPool.getCommonPoolParallelism();
      var busy = new CountDownLatch(threads);
      Callable<Object> task =
          () -> {
            busy.countDown();
            poolIsFree.await();
            return null;
          };
      for (int i = 0; i < threads; i++) {
        ForkJoinPool.commonPool().execute(ForkJoinTask.adapt(task));
      }
      busy.await();
    }
  }
}
