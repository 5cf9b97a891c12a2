package com.github.fastqueue.spring;

import static org.assertj.core.api.Assertions.assertThat;

import com.github.fastqueue.FastQueue;
import com.github.fastqueue.GiveUp;
import com.github.fastqueue.Job;
import com.github.fastqueue.JobStatus;
import com.github.fastqueue.Middleware;
import java.io.IOException;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Semaphore;
import java.util.logging.Logger;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.slf4j.MDC;
import org.springframework.context.annotation.Bean;
import org.springframework.context.i18n.LocaleContextHolder;
import org.springframework.core.annotation.Order;
import org.springframework.security.core.context.SecurityContextHolder;

/** What a listener gets, and how its end decides the job. */
class ListenerTest extends Fixture {
  static class Resizer {
    @FastQueueListener(queue = "${q}")
    Image resize(Job job, Image image) throws Exception {
      return switch (image.path()) {
        case "checked" -> throw new IOException("disk is full");
        case "error" -> throw new StackOverflowError("too deep");
        case "give up" -> throw new GiveUp("no such image");
        case "interrupted" -> throw new InterruptedException("by the job");
        case "flag" -> {
          Thread.currentThread().interrupt();
          yield image;
        }
        default -> {
          assertThat(Thread.currentThread().isInterrupted()).isFalse();
          yield job.step("scale", Image.class, () -> new Image(image.path(), image.width() / 2));
        }
      };
    }
  }

  @Test
  void returnedValueIsTheResult() {
    var client = start(Resizer.class).getBean(FastQueue.class);
    var job = client.queue(name, Image.class, Image.class).send(new Image("a.png", 8));
    assertThat(job.result(PATIENCE)).isEqualTo(new Image("a.png", 4));
  }

  @Test
  void anythingThrownFailsOnlyItsAttempt() {
    start(Resizer.class);
    queue.update(s -> s.maxAttempts(2));
    Map.of(
            "checked", "IOException: disk is full",
            "error", "StackOverflowError: too deep",
            "interrupted", "InterruptedException: by the job",
            "give up", "no such image")
        .forEach((path, reason) -> {
          var job = queue.send("{\"path\":\"" + path + "\",\"width\":2}");
          assertThat(reasonOfDeath(job)).startsWith(reason);
          assertThat(job.status().errors()).hasSize(path.equals("give up") ? 1 : 2);
        });
    assertThat(run("{\"path\":\"flag\",\"width\":2}")).contains("flag");
    assertThat(run("{\"path\":\"next\",\"width\":2}")).isEqualTo("{\"path\":\"next\",\"width\":1}");
  }

  static class Sleeper {
    final Semaphore began = new Semaphore(0);
    final Semaphore interrupted = new Semaphore(0);

    @FastQueueListener(queue = "${q}", concurrency = "${slots:1}", timeLimit = "${limit:}")
    int sleep(int millis, Job job) throws InterruptedException {
      began.release();
      try {
        Thread.sleep(millis);
      } catch (InterruptedException e) {
        interrupted.release();
        throw e;
      }
      return job.attempt();
    }
  }

  @Test
  @Tag("slow")
  void jobOutlastsItsLeaseAndCancelInterruptsAnother() throws Exception {
    set("slots=2", "fastqueue.listeners.visibility-timeout=2");
    var sleeper = start(Sleeper.class).getBean(Sleeper.class);
    var endless = queue.send("600000");
    var slow = queue.send("3000");
    sleeper.began.acquire(2);
    assertThat(endless.cancel()).isTrue();
    sleeper.interrupted.acquire();
    assertThat(slow.result(PATIENCE)).isEqualTo("1");
    assertThat(endless.status().state()).isEqualTo(JobStatus.State.CANCELLED);
  }

  @Test
  void nullIsNotZero() {
    start(Sleeper.class);
    assertThat(reasonOfDeath(queue.send("null"))).startsWith("invalid_payload: ");
  }

  @Test
  void timeLimitFailsTheAttempt() {
    set("limit=100ms");
    start(Sleeper.class);
    var lines = new CopyOnWriteArrayList<String>();
    Logger log = Logger.getLogger("fastqueue");
    log.setFilter(entry -> lines.add(entry.getMessage()));
    try {
      assertThat(reasonOfDeath(queue.send("600000"))).startsWith("time_limit: ");
    } finally {
      log.setFilter(null);
    }
    assertThat(lines).anyMatch(line -> line.endsWith("the job has reached its time limit"));
  }

  static class Echo {
    @FastQueueListener(queue = "${q}", text = true)
    String echo(String text) {
      return text + "!";
    }
  }

  static class Wrappers {
    @Bean
    @Order(2)
    Middleware inner() {
      return (job, next) -> "(" + next.call() + ")";
    }

    @Bean
    @Order(1)
    Middleware outer() {
      return (job, next) -> "[" + next.call() + "]";
    }
  }

  @Test
  void middlewareBeansWrapPlainText() {
    start(Echo.class, Wrappers.class);
    assertThat(run("no JSON")).isEqualTo("[(no JSON!)]");
  }

  static class Threads {
    @FastQueueListener(queue = "${q}", text = true)
    String thread() {
      return Thread.currentThread().toString();
    }
  }

  @Test
  void virtualThreadsNeedSpringsSwitch() {
    var plain = start(Threads.class);
    assertThat(run("x")).startsWith("Thread[").contains("fastqueue-job-");
    plain.close();
    set("spring.threads.virtual.enabled=true");
    start(Threads.class);
    assertThat(run("x")).startsWith("VirtualThread[");
  }

  static class Tagger {
    @Bean
    Middleware tag() {
      return (job, next) -> {
        MDC.put("middleware " + job.id(), "x");
        return next.call();
      };
    }

    @FastQueueListener(queue = "${q}")
    int run(Job job) {
      MDC.put("listener " + job.id(), "x");
      return MDC.getCopyOfContextMap().size();
    }
  }

  @Test
  void mdcDoesNotReachTheNextJob() {
    queue.update(s -> s.maxAttempts(2));
    var jobs = queue.sendMany(Collections.nCopies(5, "0"));
    start(Tagger.class);
    assertThat(jobs).map(job -> job.result(PATIENCE)).containsOnly("2");
  }

  static class Tenants {
    @FastQueueListener(queue = "${q}")
    List<Object> switchTo(String user) {
      var seen =
          Arrays.asList(SecurityContextHolder.USER.get(), LocaleContextHolder.getLocaleContext());
      SecurityContextHolder.USER.set(user);
      LocaleContextHolder.setLocale(Locale.FRENCH);
      return List.of(seen.toString());
    }
  }

  @Test
  void nextJobSeesNeitherTheUserNorTheLocale() {
    start(Tenants.class);
    for (int i = 0; i < 5; i++) {
      assertThat(run("\"ada\"")).isEqualTo("[\"[null, null]\"]");
    }
  }
}
