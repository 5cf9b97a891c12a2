package com.github.fastqueue.spring;

import static org.assertj.core.api.Assertions.assertThat;

import com.github.fastqueue.Job;
import com.github.fastqueue.JobMdc;
import com.github.fastqueue.Middleware;
import com.github.fastqueue.Worker;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;
import org.slf4j.MDC;

/** The fields of a job in the MDC. This module has a logging backend, which the client lacks. */
class JobMdcTest extends Fixture {
  private static final String FIELDS = "{job_attempt=1, job_group=%s, job_id=%s, job_queue=%s}";

  static class Reader {
    @FastQueueListener(queue = "${q}", text = true)
    String run(String text, Job job) {
      return job.step(
          "read",
          String.class,
          () -> new TreeMap<>(MDC.getCopyOfContextMap()).toString(),
          o -> o.timeout(PATIENCE));
    }
  }

  @Test
  void beanReachesAStepWithATimeout() {
    start(JobMdc.class, Reader.class);
    var sent = queue.send("a", o -> o.group("ada"));
    assertThat(sent.result(PATIENCE)).isEqualTo(FIELDS.formatted("ada", sent.id(), name));
  }

  @Test
  void plainWorkerHasTheFieldsOnlyDuringTheJob() {
    Middleware after = (job, next) -> next.call() + " " + MDC.get("job_id");
    try (var worker = new Worker().middleware(after).middleware(new JobMdc())) {
      worker.add(queue, new Reader()::run).start();
      var sent = queue.send("a");
      assertThat(sent.result(PATIENCE)).isEqualTo(FIELDS.formatted("", sent.id(), name) + " null");
    }
  }
}
