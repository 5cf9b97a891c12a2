package com.github.fastqueue.spring;

import static org.assertj.core.api.Assertions.assertThat;

import com.github.fastqueue.FastQueue;
import com.github.fastqueue.Job;
import com.github.fastqueue.JobQueue;
import com.github.fastqueue.JobStatus;
import java.time.Duration;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Semaphore;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.DisposableBean;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.SpringApplication;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.SmartLifecycle;
import org.springframework.context.annotation.Bean;
import org.springframework.context.event.ContextClosedEvent;
import org.springframework.context.event.EventListener;
import org.springframework.context.support.DefaultLifecycleProcessor;
import org.springframework.scheduling.concurrent.ThreadPoolTaskExecutor;

/** A stop loses no job, and jobs end before the beans that they use. */
class StopTest extends Fixture {
  static class Database implements DisposableBean {
    volatile boolean isClosed;

    @Override
    public void destroy() {
      isClosed = true;
    }
  }

  static class Slow {
    final Semaphore began = new Semaphore(0);
    final Semaphore closing = new Semaphore(0);
    @Autowired Database database;
    @Autowired ThreadPoolTaskExecutor executor;

    @EventListener(ContextClosedEvent.class)
    void close() {
      closing.release();
    }

    @FastQueueListener(queue = "${q}")
    boolean usesBeans() throws Exception {
      began.release();
      closing.acquire();
      Thread.sleep(1000); // a stop that does not wait would close the beans in the meantime
      return executor.submit(() -> !database.isClosed).get();
    }
  }

  @Test
  void runningJobEndsBeforeItsBeansAndNoOtherBegins() throws Exception {
    var running = queue.send("1");
    var next = queue.send("2");
    var context = prepare(Slow.class, Database.class, ThreadPoolTaskExecutor.class);
    context.registerBean(
        "lifecycleProcessor",
        DefaultLifecycleProcessor.class,
        () -> {
          var impatient = new DefaultLifecycleProcessor();
          impatient.setTimeoutPerShutdownPhase(1);
          return impatient;
        });
    context.refresh();
    Slow slow = context.getBean(Slow.class);
    slow.began.acquire();
    context.close();
    assertThat(running.result(PATIENCE)).isEqualTo("true");
    assertThat(next.status().state()).isEqualTo(JobStatus.State.READY);
    assertThat(next.status().attempts()).isZero();
  }

  /** Has the last phase by default, as the listeners do. */
  static class Buffer implements SmartLifecycle {
    volatile boolean isRunning;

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

  static class Buffered {
    final Semaphore began = new Semaphore(0);
    @Autowired Buffer buffer;

    @FastQueueListener(queue = "${q}")
    boolean write() throws InterruptedException {
      began.release();
      Thread.sleep(1000);
      return buffer.isRunning();
    }
  }

  @Test
  void runningJobEndsBeforeOtherBeansOfTheLastPhaseStop() throws Exception {
    var context = start(Buffer.class, Buffered.class);
    var job = queue.send("1");
    context.getBean(Buffered.class).began.acquire();
    context.close();
    assertThat(job.result(PATIENCE)).isEqualTo("true");
  }

  static class Closer {
    @Autowired ConfigurableApplicationContext context;

    @FastQueueListener(queue = "${q}")
    boolean close() {
      return SpringApplication.exit(context) == 0;
    }
  }

  /** Otherwise the drain would return the job, which would then stop the next process. */
  @Test
  void jobThatClosesItsContextDoesNotWaitForItself() {
    set("fastqueue.listeners.drain-time=5s");
    start(Closer.class);
    assertThat(run("1")).isEqualTo("true");
  }

  static class Steps {
    final List<String> calls = new CopyOnWriteArrayList<>();
    final Semaphore began = new Semaphore(0);

    @FastQueueListener(queue = "${q}")
    List<String> run(Job job) {
      job.step("first", () -> calls.add("first"));
      job.step(
          "second",
          () -> {
            calls.add("second");
            began.release();
            Thread.sleep(calls.size() == 2 ? 600_000 : 0);
          });
      return calls;
    }
  }

  /** Spring also stops and starts a cached context of tests. */
  @Test
  void stopDuringAStepUsesNoAttemptAndStartContinues() throws Exception {
    set("fastqueue.listeners.drain-time=100ms");
    var context = start(Steps.class);
    var job = queue.send("1");
    context.getBean(Steps.class).began.acquire();
    context.stop();
    assertThat(job.status().state()).isEqualTo(JobStatus.State.READY);
    assertThat(job.status().errors()).isEmpty();
    context.start();
    assertThat(job.result(PATIENCE)).isEqualTo("[\"first\",\"second\",\"second\"]");
  }

  static class Two {
    @FastQueueListener(queue = "${q}")
    int one() {
      return 1;
    }

    @FastQueueListener(queue = "other-${q}")
    int two() {
      return 2;
    }
  }

  @Test
  @Tag("slow")
  void deletedQueueStopsOnlyItsListenerUntilItIsBack() {
    var other = create("other-" + name, 1);
    var listeners = start(Two.class).getBean(Listeners.class);
    other.delete();
    eventually(
        () -> assertThat(listeners.troubles().get(other.name())).contains("queue_not_found"));
    assertThat(run("0")).isEqualTo("1");
    assertThat(create(other.name(), 1).send("0").result(PATIENCE)).isEqualTo("2");
    eventually(() -> assertThat(listeners.troubles()).isEmpty());
  }

  static class Cache {
    final Semaphore cleared = new Semaphore(0);

    @Bean
    JobQueue<String, String> own(FastQueue client) {
      return client
          .textQueue("cache." + UUID.randomUUID())
          .create(s -> s.topics("prices").deleteWhenIdle(Duration.ofMinutes(1)));
    }

    @FastQueueListener(queue = "#{@own.name()}")
    void clear() {
      cleared.release();
    }
  }

  @Test
  @Tag("slow")
  void temporaryQueueSubscribesAgain() {
    var prices = NODE.client().textQueue("prices").create(s -> s.topic(true));
    var context = start(Cache.class);
    assertThat(context.getBean(JobQueue.class).delete()).isTrue();
    eventually(() -> {
      prices.send("1");
      assertThat(context.getBean(Cache.class).cleared.tryAcquire()).isTrue();
    });
    context.stop();
    assertThat(context.getBean(JobQueue.class).delete()).isTrue();
    context.start();
  }
}
