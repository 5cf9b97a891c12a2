package com.github.fastqueue.spring;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Instant;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.context.Lifecycle;
import org.springframework.context.event.ContextClosedEvent;
import org.springframework.context.event.EventListener;
import org.springframework.scheduling.TaskScheduler;
import org.springframework.scheduling.annotation.EnableScheduling;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.scheduling.concurrent.SimpleAsyncTaskScheduler;
import org.springframework.scheduling.concurrent.ThreadPoolTaskScheduler;

/** The starter starts no bean of the application, and schedulers work until the jobs have ended. */
class LifecycleTest extends Fixture {
  static class LeaderOnly implements Lifecycle {
    private volatile boolean isRunning;

    @Override
    public void start() {
      isRunning = true;
    }

    @Override
    public void stop() {
      isRunning = false;
    }

    @Override
    public boolean isRunning() {
      return isRunning;
    }
  }

  static class Manual extends StopTest.Buffer {
    @Autowired LeaderOnly dependency;

    @Override
    public boolean isAutoStartup() {
      return false;
    }
  }

  @Test
  void beansThatSpringDoesNotStartStayStopped() {
    var context = start(LeaderOnly.class, Manual.class, PayloadTest.Photos.class);
    assertThat(context.getBean(LeaderOnly.class).isRunning()).isFalse();
    assertThat(context.getBean(Manual.class).isRunning()).isFalse();
  }

  static class Poller {
    final Semaphore began = new Semaphore(0);
    final Semaphore closing = new Semaphore(0);
    @Autowired TaskScheduler scheduler;

    @EventListener(ContextClosedEvent.class)
    void close() {
      closing.release();
    }

    @FastQueueListener(queue = "${q}")
    void poll() throws Exception {
      began.release();
      closing.acquire();
      Thread.sleep(200); // the event reaches the other beans
      scheduler.schedule(() -> {}, Instant.now()).get();
    }
  }

  @ParameterizedTest
  @ValueSource(classes = {ThreadPoolTaskScheduler.class, SimpleAsyncTaskScheduler.class})
  void schedulerTakesTasksDuringTheDrain(Class<?> scheduler) throws Exception {
    var context = start(scheduler, Poller.class);
    var job = queue.send("1");
    context.getBean(Poller.class).began.acquire();
    context.close();
    assertThat(job.result(PATIENCE)).isEmpty();
  }

  static class Writer extends LeaderOnly {
    final Semaphore began = new Semaphore(0);
    @Autowired StopTest.Buffer buffer;

    @FastQueueListener(queue = "${q}")
    boolean write() throws InterruptedException {
      began.release();
      Thread.sleep(1000);
      return isRunning();
    }
  }

  @Test
  void plainLifecycleBeanStopsAfterTheDrain() throws Exception {
    var context = start(StopTest.Buffer.class, Writer.class);
    var writer = context.getBean(Writer.class);
    writer.start();
    var job = queue.send("1");
    writer.began.acquire();
    context.close();
    assertThat(job.result(PATIENCE)).isEqualTo("true");
  }

  @EnableScheduling
  static class Ticker {
    final Semaphore began = new Semaphore(0);
    final Semaphore closing = new Semaphore(0);
    final Semaphore ticks = new Semaphore(0);

    @Scheduled(fixedDelay = 10)
    void tick() {
      ticks.release();
    }

    @EventListener(ContextClosedEvent.class)
    void close() {
      closing.release();
    }

    @FastQueueListener(queue = "${q}")
    boolean seesTicks() throws InterruptedException {
      began.release();
      closing.acquire();
      Thread.sleep(500); // the event reaches the other beans
      ticks.drainPermits();
      return ticks.tryAcquire(3, 1, TimeUnit.SECONDS);
    }
  }

  static final class Accepting extends ThreadPoolTaskScheduler {
    Accepting() {
      setAcceptTasksAfterContextClose(true);
    }
  }

  static final class Waiting extends ThreadPoolTaskScheduler {
    Waiting() {
      setWaitForTasksToCompleteOnShutdown(true);
    }
  }

  static class NoScheduler {}

  @ParameterizedTest
  @ValueSource(classes = {ThreadPoolTaskScheduler.class, SimpleAsyncTaskScheduler.class})
  void scheduledMethodsEndBeforeTheDrain(Class<?> scheduler) throws Exception {
    assertThat(ticksDuringTheDrain(scheduler)).isEqualTo("false");
  }

  @ParameterizedTest
  @ValueSource(classes = {Accepting.class, Waiting.class, NoScheduler.class})
  void scheduledMethodsGoOnIfTheirSchedulerClosesLate(Class<?> scheduler) throws Exception {
    assertThat(ticksDuringTheDrain(scheduler)).isEqualTo("true");
  }

  private String ticksDuringTheDrain(Class<?> scheduler) throws InterruptedException {
    var context = start(scheduler, Ticker.class);
    var job = queue.send("1");
    context.getBean(Ticker.class).began.acquire();
    context.close();
    return job.result(PATIENCE);
  }
}
