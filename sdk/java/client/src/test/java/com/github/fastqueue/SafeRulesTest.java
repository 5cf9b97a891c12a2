package com.github.fastqueue;

import static com.github.fastqueue.Support.PATIENCE;
import static com.github.fastqueue.Support.assertContains;
import static com.github.fastqueue.Support.assertFails;
import static com.github.fastqueue.Support.deathOf;
import static org.junit.jupiter.api.Assertions.assertEquals;

import com.github.fastqueue.FastQueueException.Invalid;
import java.math.BigDecimal;
import java.time.DayOfWeek;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** The defaults of queues, and the smaller rules that keep results right. */
class SafeRulesTest extends WorkflowFixture {
  @Test
  void newQueuesGetTheSafeDefaultsUnlessTheyAreTemporary() {
    var details = client.textQueue("new").create().details();
    assertEquals(20L, details.get("max_attempts"));
    assertEquals(1_000_000L, details.get("max_length"));
    var temporary = client.textQueue("temporary").create(s -> s.deleteWhenIdle(DAY));
    assertEquals(0L, temporary.details().getOrDefault("max_attempts", 0L));
  }

  @Test
  void stepWhoseUntypedValueIsNoJsonRunsOnce() {
    Handler<String, String> handler =
        (data, job) -> {
          Object value = job.step("credit", Object.class, this::unencodable);
          job.wait("pause", Duration.ZERO);
          return data.equals("read") ? "got " + value : "done";
        };
    assertEquals("done", run(handler).result(PATIENCE));
    assertEquals(1, runs.get());
    var reader = jobs.send("read", Support::keep);
    assertContains(deathOf(reader), "invalid_step: The value of step \"credit\" was not saved");
    assertEquals(Map.of("$unsaved", "java.lang.Object"), reader.status().steps().get(0).value());
  }

  @Test
  void unsavedValueFitsNoTypeAndTypedValuesStayInvalid() {
    var marker = TestRun.of(jobs, (d, job) -> job.step("a", Object.class, this::marker).toString());
    assertContains(marker.run("a").error().orElseThrow().getMessage(), "(Response)");
    var map = new TypeRef<Map<String, String>>() {};
    var typed = TestRun.of(jobs, (data, job) -> job.step("a", map, this::marker).toString());
    assertContains(typed.run("a").error().orElseThrow().getMessage(), "was not saved");
    var nan = TestRun.of(jobs, (data, job) -> "" + job.step("a", Double.class, () -> Double.NaN));
    assertContains(nan.run("a").error().orElseThrow().getMessage(), "cannot be saved");
  }

  @Test
  void swallowedRetryFailsTheAttempt() {
    Handler<String, String> snoozes =
        (data, job) -> {
          throw new RetryAfter(DAY);
        };
    Middleware swallows =
        (job, next) -> {
          try {
            return next.call();
          } catch (RetryAfter e) {
            return "swallowed";
          }
        };
    var run = TestRun.of(jobs, snoozes).middleware(swallows);
    assertContains(run.run("a").error().orElseThrow().getMessage(), "swallowed_retry: ");
  }

  @Test
  void untypedStepNeverReturnsAnotherValue() {
    Object plain = Map.of("a", List.of("b", 1L, true));
    var same =
        TestRun.of(jobs, (d, job) -> "" + job.step("s", Object.class, () -> plain).equals(plain));
    assertEquals("true", same.run("a").result());
    for (Object value : List.of(DayOfWeek.MONDAY, Map.of(7, "a"), BigDecimal.TEN, Double.NaN)) {
      var reads =
          TestRun.of(jobs, (d, job) -> "" + job.step("s", Object.class, () -> value).equals(value));
      var run = reads.run("a");
      assertContains(run.error().orElseThrow().getMessage(), "was not saved", "Declare its type");
      assertEquals(1, run.steps().size());
    }
    var type = new TypeRef<Map<String, Object>>() {};
    var inMap =
        TestRun.of(jobs, (d, job) -> "" + job.step("s", type, () -> Map.of("a", BigDecimal.TEN)));
    assertContains(inMap.run("a").error().orElseThrow().getMessage(), "would come back changed");
  }

  @Test
  void untypedResultThatCannotBeStoredFailsOnlyItsReaders() {
    var reports = client.queue("reports", String.class).create();
    worker.add(reports, (kind, job) -> kind.equals("large") ? "x".repeat(300_000) : unencodable());
    var ignoring =
        run((data, job) -> {
          Object report = job.call("report", reports, "large");
          return data.equals("read") ? "got " + report : "done";
        });
    assertEquals("done", ignoring.result(PATIENCE));
    assertContains(deathOf(jobs.send("read", Support::keep)), "call \"report\" was not saved");
    for (var why : Map.of("large", "too large", "odd", "cannot be JSON").entrySet()) {
      var sent = reports.send(why.getKey(), Support::keep);
      assertFails(Invalid.class, () -> sent.result(PATIENCE), "was not saved", why.getValue());
      assertEquals(JobStatus.State.DONE, sent.status().state());
    }
  }

  @Test
  void builtInCodecCutsNoFraction() {
    var images = client.queue("jobs", Support.Image.class);
    jobs.update(s -> s.maxAttempts(1));
    worker.add(images, (image, job) -> image.width()).start();
    for (String json : List.of("{'name':'a','width':1.5}", "{'name':'a','Width':1}")) {
      assertContains(
          deathOf(jobs.send(json.replace('\'', '"'), Support::keep)), "invalid_payload:");
    }
  }

  private Object unencodable() {
    runs.incrementAndGet();
    return new Object();
  }

  private Map<String, String> marker() {
    return Map.of("$unsaved", "Response");
  }
}
