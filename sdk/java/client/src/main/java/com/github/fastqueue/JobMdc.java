package com.github.fastqueue;

import java.util.Map;
import java.util.concurrent.Callable;
import org.slf4j.MDC;

/** Puts job_id, job_queue, job_attempt and job_group into the MDC of SLF4J while a job runs. */
public final class JobMdc implements Middleware {
  @Override
  public Object around(Job job, Callable<Object> next) throws Exception {
    Map<String, String> before = MDC.getCopyOfContextMap();
    MDC.put("job_id", job.id());
    MDC.put("job_queue", job.queue());
    MDC.put("job_attempt", String.valueOf(job.attempt()));
    MDC.put("job_group", job.group().orElse(""));
    try {
      return next.call();
    } finally {
      MDC.setContextMap(before == null ? Map.of() : before);
    }
  }
}
