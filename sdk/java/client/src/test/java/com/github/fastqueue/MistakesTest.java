package com.github.fastqueue;

import static com.github.fastqueue.Support.assertContains;
import static com.github.fastqueue.Support.assertFails;
import static com.github.fastqueue.Support.deathOf;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;

import java.lang.reflect.Type;
import java.math.BigDecimal;
import java.time.DayOfWeek;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import shop.Program;

/** Warnings about mistakes, and what strict mode makes of them. */
class MistakesTest extends WorkflowFixture {
  @AfterEach
  void clearProperties() {
    System.clearProperty("fastqueue.strict");
    System.clearProperty("fastqueue.silence");
  }

  @Test
  void warningComesOnceWithItsCodeAndLine() {
    Program.sendWithOneKey(jobs);
    Program.sendWithOneKey(jobs);
    assertEquals(1, warnings.with("own key. [shared_key at Program.java:13]").size());
  }

  @Test
  void strictModePreventsEachSendUnlessItIsSilenced() {
    System.setProperty("fastqueue.strict", "1");
    for (int i = 0; i < 2; i++) {
      assertFails(
          FastQueueException.Invalid.class, () -> Program.sendWithOneKey(mails), "[shared_key");
    }
    assertEquals(0L, mails.details().get("message_count"));
    System.setProperty("fastqueue.silence", "call_order, shared_key");
    Program.sendWithOneKey(mails);
    assertEquals(List.of("a"), takeMails());
    assertEquals(List.of(), warnings.with("shared_key"));
  }

  @Test
  void orderOfItemsOnlyWarnsInStrictMode() {
    System.setProperty("fastqueue.strict", "1");
    Handler<String, String> handler =
        (text, job) -> {
          job.callMany("all", mails, job.has("all") ? List.of("b", "a") : List.of("a", "b"));
          return text;
        };
    var run = TestRun.of(jobs, handler).children("all", List.of("1", "2")).run("a");
    assertEquals(Optional.empty(), run.error());
    assertEquals(1, warnings.with("[call_order").size());
  }

  @Test
  void warningOfANodeCanBeSilencedButIsNoError() {
    System.setProperty("fastqueue.strict", "1");
    System.setProperty("fastqueue.silence", "stop_ignored");
    var both = List.of(Map.of("Code", "stop_ignored"), Map.of("Code", "stop_skips_call"));
    NodeWarnings.log(jobs.client.settings, "jobs", "1", Fields.of(Map.of("Warnings", both)));
    assertEquals(List.of(), warnings.with("stop_ignored"));
    assertEquals(1, warnings.with("stop_skips_call").size());
  }

  @Test
  void mistakeAtTheEndFailsEachAttemptAndNamesTheRegistration(FastQueue client) {
    System.setProperty("fastqueue.strict", "1");
    var queue = client.queue("jobs", String.class);
    Program.start(
        worker, queue, (text, job) -> List.of(runs.incrementAndGet(), new CompletableFuture<>()));
    assertContains(deathOf(queue.send("a", Support::keep)), "[not_awaited at Program.java:17]");
    assertEquals(3, runs.get());
  }

  @Test
  void mistakeInTheLastTryOfAStepCausesNoRollback() {
    System.setProperty("fastqueue.strict", "1");
    var sent =
        run(
            (text, job) -> {
              step(job, "charge", o -> o.onRollback(mails, "refund"));
              job.step("tell", () -> Program.sendWithOneKey(mails), 1);
              return "";
            });
    assertContains(deathOf(sent), "[shared_key");
    assertEquals(List.of("charge"), events);
    assertEquals(List.of(), takeMails());
  }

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
  void returnAfterAnInterruptIsLoggedButNoError() {
    System.setProperty("fastqueue.strict", "1");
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
    assertEquals(1, warnings.with("step \"pay\" has returned after an interrupt").size());
    assertEquals("b", mails.send("b", Support::keep).result(Support.PATIENCE));
    assertEquals(2, warnings.with("returned_after_interrupt").size());
  }

  @Test
  void secondWaitFailsTheAttemptInsteadOfWaiting() {
    System.setProperty("fastqueue.strict", "1");
    var sent =
        run(
            (text, job) -> {
              try {
                job.wait("one", DAY);
              } finally {
                job.wait("two", DAY);
              }
              return "";
            });
    assertContains(deathOf(sent), "[second_wait");
  }

  @Test
  void changedValueNeverMakesAJobGiveUp() {
    System.setProperty("fastqueue.strict", "1");
    var client = FastQueue.create(o -> o.codec(Codec.checked(new Trimming())));
    var queue = client.queue("jobs", String.class, String.class);
    List<Handler<String, String>> handlers =
        List.of(
            (text, job) -> " a",
            (text, job) -> job.step("s", String.class, () -> " a", 1),
            (text, job) -> job.step("s", String.class, () -> "a", o -> o.onRollback(queue, " a")),
            (text, job) -> job.call("c", queue, " a"),
            (text, job) -> job.restart(" a"),
            Handler.of((text, job) -> job.send(queue, " a")));
    for (var handler : handlers) {
      Throwable error = TestRun.of(queue, handler).run("a").error().orElseThrow();
      assertEquals(
          "value_changes", assertInstanceOf(FastQueueException.Invalid.class, error).code());
      assertContains(error.getMessage(), "[value_changes");
    }
  }

  @Test
  void untypedStepWarnsOnlyIfItsValueChanges() {
    System.setProperty("fastqueue.strict", "1");
    List<Handler<String, String>> changing =
        List.of(
            Handler.of((text, job) -> job.step("enum", Object.class, () -> DayOfWeek.MONDAY)),
            Handler.of((text, job) -> job.step("keys", Object.class, () -> Map.of(7, "a"))),
            Handler.of(
                (text, job) ->
                    job.step(
                        "price",
                        new TypeRef<Map<String, Object>>() {},
                        () -> Map.of("a", BigDecimal.TEN))));
    for (var last : changing) {
      Handler<String, String> handler =
          (text, job) -> {
            job.step("same", Object.class, () -> Map.of("a", List.of("b", 1L, true)));
            job.step("typed", DayOfWeek.class, () -> DayOfWeek.MONDAY);
            return last.handle(text, job);
          };
      var run = TestRun.of(jobs, handler).run("a");
      assertContains(run.error().orElseThrow().getMessage(), "[step_value_changes");
      assertEquals(3, run.steps().size());
    }
  }

  record Incomparable(int id) {
    @Override
    public boolean equals(Object other) {
      throw new UnsupportedOperationException();
    }

    @Override
    public int hashCode() {
      return id;
    }
  }

  @Test
  void stepValueIsNotComparedOutsideStrictMode() {
    Handler<String, String> handler =
        (text, job) -> job.step("s", Object.class, () -> new Incomparable(1)).toString();
    assertEquals("{id=1}", TestRun.of(jobs, handler).run("a").result());
  }

  private static final class Trimming implements Codec {
    @Override
    public String encode(Object value, Type type) throws Exception {
      return Codec.standard().encode(value, type);
    }

    @Override
    public Object decode(String json, Type type) throws Exception {
      return Codec.standard().decode(json.replace(" ", ""), type);
    }
  }
}
