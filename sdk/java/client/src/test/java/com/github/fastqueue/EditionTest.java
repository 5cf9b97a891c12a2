package com.github.fastqueue;

import static com.github.fastqueue.Support.PATIENCE;
import static com.github.fastqueue.Support.assertContains;
import static com.github.fastqueue.Support.assertFails;
import static com.github.fastqueue.Support.deathOf;
import static com.github.fastqueue.Support.drain;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;

import com.github.fastqueue.FastQueueException.Invalid;
import com.sun.net.httpserver.HttpServer;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Test;

/** The option edition, and the smaller rules that depend on it. */
class EditionTest extends EditionFixture {
  @Test
  void unknownEditionIsRejected() {
    assertFails(Invalid.class, () -> FastQueue.create(o -> o.edition(3)), "edition", "1 to 2");
    assertFails(Invalid.class, () -> worker.add(jobs, (d, job) -> d, o -> o.edition(0)), "edition");
    assertFails(Invalid.class, () -> TestRun.of(jobs, (d, job) -> d).edition(3), "edition");
  }

  @Test
  void newQueuesGetTheEditionAndTheSafeDefaults(FastQueue plain) {
    var details = client.textQueue("new").create().details();
    assertEquals(List.of(2L, 20L), List.of(details.get("edition"), details.get("max_attempts")));
    var temporary = client.textQueue("temporary").create(s -> s.deleteWhenIdle(DAY));
    assertEquals(2L, temporary.details().get("edition"));
    assertEquals(1L, client.textQueue("own").create(s -> s.edition(1)).details().get("edition"));
    assertEquals(1L, plain.textQueue("plain").create().details().get("edition"));
  }

  @Test
  void mismatchWarnsOnceAlsoInStrictMode(FastQueue plain) {
    System.setProperty("fastqueue.strict", "1");
    jobs.send("a");
    drain(jobs, (data, job) -> data);
    assertEquals(List.of(), warnings.with("edition_mismatch"));
    for (int i = 0; i < 2; i++) {
      var sent = jobs.send("a", Support::keep);
      drain(plain.textQueue("jobs"), (data, job) -> data);
      assertEquals("a", sent.result(PATIENCE));
    }
    assertEquals(1, warnings.with("has edition 2, but its worker has edition 1").size());
    jobs.send("a");
    jobs.work((data, job) -> data, o -> o.edition(1).untilEmpty());
    assertEquals(2, warnings.with("edition_mismatch").size());
  }

  @Test
  void oldClusterGetsNoWriteAndKeepsItsQueues() throws IOException {
    var server = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
    var responses = Map.of("/v1/cluster", "{'level':5}", "/v1/queues/old", "{'name':'old'}");
    server.createContext(
        "/",
        exchange -> {
          events.add(exchange.getRequestMethod());
          String found = responses.get(exchange.getRequestURI().getPath());
          String body =
              found == null ? "{'code':'queue_not_found','outcome':'not_applied'}" : found;
          exchange.sendResponseHeaders(found == null ? 404 : 200, 0);
          exchange.getResponseBody().write(body.replace('\'', '"').getBytes(UTF_8));
          exchange.close();
        });
    server.start();
    try {
      String url = "http://127.0.0.1:" + server.getAddress().getPort();
      var old = FastQueue.create(o -> o.url(url).apiKey("key").edition(2));
      var tooOld = FastQueueException.Upgrade.class;
      assertFails(tooOld, () -> old.textQueue("new").create(), "too old for edition");
      var existing = old.textQueue("old").create();
      assertEquals(1, warnings.with("too old for edition").size());
      assertFails(tooOld, () -> existing.job("id").stopBeforeCommit(null), "stopBeforeCommit");
      assertEquals(Set.of("GET"), Set.copyOf(events));
    } finally {
      server.stop(0);
    }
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
    assertEquals(1, warnings.with("is saved without its value").size());
    var reader = jobs.send("read", Support::keep);
    assertContains(deathOf(reader), "invalid_step: The value of step \"credit\" was not saved");
    assertEquals(Map.of("$unsaved", "java.lang.Object"), reader.status().steps().get(0).value());
    var old = TestRun.of(jobs, handler).edition(1).run("a");
    assertContains(old.error().orElseThrow().getMessage(), "cannot be saved");
  }

  @Test
  void unsavedValueFitsNoTypeAndTypedValuesStayInvalid() {
    var marker = TestRun.of(jobs, (d, job) -> job.step("a", Object.class, this::marker).toString());
    assertContains(marker.edition(1).run("a").error().orElseThrow().getMessage(), "(Response)");
    var map = new TypeRef<Map<String, String>>() {};
    var typed = TestRun.of(jobs, (data, job) -> job.step("a", map, this::marker).toString());
    assertContains(typed.run("a").error().orElseThrow().getMessage(), "was not saved");
    var nan = TestRun.of(jobs, (data, job) -> "" + job.step("a", Double.class, () -> Double.NaN));
    assertContains(nan.run("a").error().orElseThrow().getMessage(), "cannot be saved");
  }

  @Test
  void swallowedRetryFailsTheAttemptUnlessItIsSilenced() {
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
    assertEquals("swallowed", run.edition(1).run("a").result());
    System.setProperty("fastqueue.silence", "swallowed_retry");
    assertEquals("swallowed", run.edition(2).run("a").result());
  }

  @Test
  void callWithOnlyOtherItemsWarnsOnceAlsoInStrictMode() {
    System.setProperty("fastqueue.strict", "1");
    Handler<String, String> handler =
        (data, job) -> {
          int run = runs.incrementAndGet();
          job.call("one", mails, "only " + run);
          events.addAll(warnings.with("call \"one\""));
          return String.join("", job.callMany("two", mails, List.of("a" + run, "b" + run)));
        };
    var run = TestRun.of(jobs, handler).children("one", List.of("0"));
    run.children("two", List.of("1", "2"));
    assertEquals("12", run.run("a").result());
    assertEquals("12", run.run("a").result());
    assertEquals(List.of(), events);
    assertEquals(1, warnings.with("call_items_changed").size());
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
