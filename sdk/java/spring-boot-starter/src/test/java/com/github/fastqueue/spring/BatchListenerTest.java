package com.github.fastqueue.spring;

import static org.assertj.core.api.Assertions.assertThat;

import com.github.fastqueue.GiveUp;
import com.github.fastqueue.Job;
import com.github.fastqueue.Middleware;
import com.github.fastqueue.spring.TransactionTest.Manager;
import com.github.fastqueue.spring.TransactionTest.Subclasses;
import jakarta.validation.Valid;
import jakarta.validation.constraints.Positive;
import java.io.IOException;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.locks.LockSupport;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.validation.beanvalidation.LocalValidatorFactoryBean;

/** Only batchSize makes a listener take several jobs. */
class BatchListenerTest extends Fixture {
  static class Widths {
    @FastQueueListener(queue = "${q}", batchSize = "${size:4}", batchWait = "${wait:1m}")
    List<?> measure(List<? extends Image> images) {
      return images.stream()
          .<Object>map(one -> one.width() == 0 ? new GiveUp("empty") : one.width() * images.size())
          .toList();
    }
  }

  @Test
  void eachJobHasItsOwnEnd() {
    var jobs = queue.sendMany(List.of("{\"width\":5}", "null", "[", "{\"width\":0}"));
    start(Widths.class);
    assertThat(jobs.get(0).result(PATIENCE)).isEqualTo("10");
    assertThat(reasonOfDeath(jobs.get(1))).startsWith("invalid_payload");
    assertThat(reasonOfDeath(jobs.get(2))).startsWith("invalid_payload");
    assertThat(reasonOfDeath(jobs.get(3))).isEqualTo("empty");
  }

  static class Lists {
    @FastQueueListener(queue = "${q}")
    List<Integer> one(List<Integer> numbers) {
      return numbers;
    }

    @FastQueueListener(queue = "${q}-batch", batchSize = "2")
    List<Integer> several(List<List<Integer>> lists) {
      return lists.stream().map(List::size).toList();
    }
  }

  @Test
  void listWithoutBatchSizeIsOnePayload() {
    var jobs = create(name + "-batch", 2).sendMany(List.of("[7]", "[7,8,9]"));
    start(Lists.class);
    assertThat(run("[1,2]")).isEqualTo("[1,2]");
    assertThat(jobs).map(job -> job.result(PATIENCE)).containsExactly("1", "3");
  }

  static class NoList {
    @FastQueueListener(queue = "${q}", batchSize = "2")
    void run(List<Image> images, Job job) {}
  }

  static class NoSize {
    @FastQueueListener(queue = "${q}", batchWait = "1s")
    void run(List<Image> images) {}
  }

  static class Tenant implements Middleware {
    @Override
    public Object around(Job job, Callable<Object> next) {
      throw new GiveUp("no tenant");
    }
  }

  @Test
  void mistakesStopTheStart() {
    assertThat(startFails(NoList.class)).contains("only List<...>", "fastqueue.Job");
    assertThat(startFails(NoSize.class)).contains("needs batchSize");
    assertThat(startFails(Widths.class, Tenant.class)).contains("middleware = false");
    set("wait=5");
    assertThat(startFails(Widths.class)).contains("batchWait needs a unit");
    set("wait=5s", "size=0");
    assertThat(startFails(Widths.class)).contains("batch size must be from 1 to 1000");
  }

  static class Writer {
    @Transactional
    @FastQueueListener(
        queue = "${q}",
        batchSize = "2",
        batchWait = "1m",
        text = true,
        middleware = false,
        timeLimit = "${limit:}")
    void write(List<Job> jobs, List<String> rows) throws IOException {
      Job first = jobs.get(0);
      if (rows.contains("fail")) {
        throw new IOException("no disk");
      } else if (rows.contains("cancel")) {
        NODE.client().textQueue(first.queue()).job(first.id()).cancel();
      }
      while (!first.cancelled()) {
        LockSupport.parkNanos(10_000_000);
      }
    }
  }

  @Test
  @Tag("slow")
  void transactionRollsBackForAnErrorButNotForOneCancel() {
    var manager =
        start(Subclasses.class, Manager.class, Writer.class, Tenant.class).getBean(Manager.class);
    assertThat(reasonOfDeath(queue.sendMany(List.of("fail", "row")).get(1))).contains("no disk");
    queue.sendMany(List.of("cancel", "row")).get(1).result(PATIENCE);
    assertThat(manager.ends).containsExactly("rollback", "commit");
  }

  @Test
  @Tag("slow")
  void transactionRollsBackAtTheTimeLimit() {
    set("limit=1s");
    var manager = start(Subclasses.class, Manager.class, Writer.class).getBean(Manager.class);
    assertThat(reasonOfDeath(queue.sendMany(List.of("row", "row")).get(1))).contains("time_limit");
    assertThat(manager.ends).containsExactly("rollback");
  }

  record Item(@Positive int count) {}

  static class Checked {
    @FastQueueListener(queue = "${q}", batchSize = "2", batchWait = "1m")
    public List<Item> run(List<@Valid Item> items) {
      return items;
    }
  }

  @Test
  @Tag("slow")
  void brokenConstraintEndsOnlyItsJob() {
    var jobs = queue.sendMany(List.of("{\"count\":0}", "{\"count\":1}"));
    start(LocalValidatorFactoryBean.class, Checked.class);
    assertThat(reasonOfDeath(jobs.get(0))).startsWith("invalid_payload");
    assertThat(jobs.get(1).result(PATIENCE)).isEqualTo("{\"count\":1}");
  }
}
