package com.github.fastqueue;

import static com.github.fastqueue.Support.assertContains;
import static org.junit.jupiter.api.Assertions.assertEquals;

import com.github.fastqueue.internal.util.Fields;
import com.github.fastqueue.internal.util.Log;
import java.time.Duration;
import java.util.List;
import java.util.logging.Logger;
import org.junit.jupiter.api.Test;

/** What middleware can swallow, and what reaches the log. */
class MiddlewareAndLogsTest extends WorkflowFixture {
  @Test
  void swallowedRetryFailsTheAttemptAndStillPauses() {
    Middleware swallow =
        (job, next) -> {
          try {
            return next.call();
          } catch (RuntimeException e) {
            return "caught";
          }
        };
    Handler<String, String> handler =
        (text, job) -> {
          throw text.equals("busy") ? new RetryAfter(DAY).pauseQueue() : new GiveUp(text);
        };
    worker.add(jobs, handler, o -> o.middleware(swallow)).start();
    assertEquals("caught", jobs.send("obsolete", Support::keep).result(Support.PATIENCE));
    jobs.update(s -> s.maxAttempts(1));
    var busy = jobs.send("busy", Support::keep);
    Support.assertContains(Support.deathOf(busy), "swallowed_retry: ");
    assertEquals(busy.id(), Fields.of(jobs.details()).part("pause").orElseThrow().text("job"));
  }

  @Test
  void returnAfterACaughtInterruptIsASuccess() {
    Job.Action hang =
        () -> {
          try {
            Thread.sleep(DAY.toMillis());
          } catch (InterruptedException e) {
            events.add("interrupted");
          }
        };
    Handler<String, String> handler =
        (text, job) -> {
          if (job.queue().equals(jobs.name())) {
            job.step("quick", () -> {}, o -> o.timeout(DAY));
            job.step("pay", hang, o -> o.timeout(Duration.ofMillis(1)));
          } else {
            hang.run();
          }
          return text;
        };
    worker.add(jobs, handler).add(mails, handler, o -> o.timeLimit(Duration.ofMillis(100))).start();
    assertEquals("a", jobs.send("a", Support::keep).result(Support.PATIENCE));
    assertEquals("b", mails.send("b", Support::keep).result(Support.PATIENCE));
    assertEquals(List.of("interrupted", "interrupted"), events);
  }

  @Test
  void foreignTextCannotForgeALogRecord() {
    String foreign = "a\u001b[2J\u202e\r\nINFO done";
    Logger logger = Logger.getLogger("fastqueue");
    logger.setFilter(line -> !events.add(line.getMessage() + line.getThrown()));
    try {
      Log.warn(foreign);
      Log.error("failed", new IllegalStateException("outer", new IllegalStateException(foreign)));
      Log.error("failed", new IllegalStateException("plain"));
    } finally {
      logger.setFilter(null);
    }
    String escaped = "a\\u001b[2J\\u202e\\u000d\n    INFO done";
    assertEquals(escaped + "null", events.get(0));
    assertContains(events.get(1), escaped, "foreignTextCannotForgeALogRecord");
    assertEquals("failedjava.lang.IllegalStateException: plain", events.get(2));
  }
}
