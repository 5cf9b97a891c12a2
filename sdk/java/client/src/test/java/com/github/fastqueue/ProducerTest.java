package com.github.fastqueue;

import static com.github.fastqueue.Support.PATIENCE;
import static com.github.fastqueue.Support.assertFails;
import static com.github.fastqueue.Support.drain;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.github.fastqueue.FastQueueException.Batch;
import com.github.fastqueue.FastQueueException.Conflict;
import com.github.fastqueue.FastQueueException.Invalid;
import com.github.fastqueue.FastQueueException.JobFailed;
import com.github.fastqueue.FastQueueException.QueueFull;
import com.github.fastqueue.FastQueueException.WaitTimeout;
import com.github.fastqueue.JobStatus.State;
import com.github.fastqueue.internal.http.Request;
import com.github.fastqueue.internal.util.Fields;
import java.time.Duration;
import java.time.ZoneId;
import java.time.ZoneOffset;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.logging.Logger;
import java.util.stream.IntStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/** The calls of a producer. The producer contract has its retries. */
@ExtendWith(FastQueueExtension.class)
class ProducerTest {
  private FastQueue client;
  private JobQueue<String, String> jobs;

  @BeforeEach
  void create(FastQueue given) {
    client = given;
    jobs = client.textQueue("jobs").create();
  }

  @Test
  void onlyUpdateChangesAQueue() {
    assertEquals(20L, jobs.create(s -> s.maxAttempts(3)).details().get("max_attempts"));
    assertEquals(3L, jobs.update(s -> s.maxAttempts(3)).details().get("max_attempts"));
    assertTrue(jobs.delete());
    assertFalse(jobs.delete());
  }

  @Test
  void onlyAQueueWithAResultTypeKeepsResults() {
    var typed = client.queue("typed", String.class, String.class).create();
    var untyped = client.queue("untyped", String.class).create();
    assertEquals(86_400L, typed.details().get("keep_finished"));
    assertEquals(0L, untyped.details().get("keep_finished"));
    assertEquals(0L, jobs.details().get("keep_finished"));
  }

  @Test
  void createRefusesWhatOnlyAnUpdateTakes() {
    var other = client.textQueue("other");
    assertFails(Invalid.class, () -> other.create(s -> s.deleteUpTo(1)), "delete_up_to");
    assertFails(Invalid.class, () -> other.create(s -> s.liftPauses(true)), "lift_pauses");
    assertFails(
        Invalid.class, () -> other.create(s -> s.removeSubscribers("a")), "remove_subscribers");
    assertFails(
        Invalid.class, () -> other.create(s -> s.nonblockingTopics("a")), "nonblocking_topics");
  }

  @Test
  void manyJobsAreSentInBatches() {
    List<String> texts = IntStream.range(0, 2500).mapToObj(String::valueOf).toList();
    assertEquals(texts.size(), jobs.sendMany(texts).stream().map(JobHandle::id).distinct().count());
    var ran = new ArrayList<String>();
    drain(jobs, Handler.of((text, job) -> ran.add(text)));
    assertEquals(texts.size(), ran.size());
    assertEquals(Set.copyOf(texts), Set.copyOf(ran));
  }

  @Test
  void batchSaysWhatIsStored() {
    jobs.update(s -> s.maxLength(2));
    var error = assertFails(Batch.class, () -> jobs.sendMany(List.of("a", "b", "c")), "2 of 3");
    assertEquals(Set.of(0, 1), error.stored().keySet());
    assertInstanceOf(QueueFull.class, error.failed().get(2));
    assertEquals(FastQueueException.Outcome.UNKNOWN, error.outcome());
    assertEquals(FastQueueException.Outcome.NOT_APPLIED, error.failed().get(2).outcome());
    error = assertFails(Batch.class, () -> jobs.sendMany(List.of("d", "e")), "0 of 2");
    assertEquals(FastQueueException.Outcome.NOT_APPLIED, error.outcome());
  }

  @Test
  void keyNamesAJob() {
    var first = jobs.send("a", o -> o.key("k ä&").keep(PATIENCE));
    assertTrue(jobs.send("b", o -> o.key("k ä&")).duplicate());
    var second =
        jobs.send("c", o -> o.key("k ä&").ifExists(SendOptions.IfExists.REPLACE).keep(PATIENCE));
    assertFails(JobFailed.class, first::result, "replaced by the newer job " + second.id());
    assertEquals(second.id(), jobs.jobByKey("k ä&").status().id());
    assertTrue(client.find("k ä&").stream().anyMatch(found -> found.data().equals("c")));
    assertTrue(jobs.jobByKey("k ä&").cancel());
    assertEquals(State.CANCELLED, second.status().state());
  }

  @Test
  void waitEndsWithItsTimeout() {
    jobs.update(s -> s.keepFinished(Duration.ZERO));
    var job = jobs.send("a", Support::keep);
    assertFails(
        WaitTimeout.class, () -> job.result(Duration.ofMillis(50)), "Check that a worker runs");
    assertFails(Invalid.class, () -> jobs.send("b").result(PATIENCE), "sent with keep");
  }

  @Test
  void scheduleIsCreatedUpdatedAndDeleted() {
    jobs.schedule("nightly", "15 2 * * *", ZoneOffset.UTC, "a");
    jobs.schedule("nightly", "30 3 * * *", ZoneId.of("Europe/Berlin"), "b");
    Fields shown = client.api.call(Request.get("/v1/schedules/nightly", "name"));
    assertEquals("30 3 * * * Europe/Berlin", shown.text("cron") + " " + shown.text("time_zone"));
    assertEquals("b", shown.part("message").orElseThrow().text("MessageBody"));
    assertFails(
        Invalid.class,
        () -> jobs.schedule("nightly", "@daily Asia/Tokyo", ZoneOffset.UTC, "c"),
        "zone Asia/Tokyo, but the time zone is UTC");
    assertTrue(jobs.unschedule("nightly"));
    assertFalse(jobs.unschedule("nightly"));
  }

  @Test
  void scheduleThatChangesItsQueueIsLogged() {
    var reports = client.textQueue("reports").create();
    var lines = new CopyOnWriteArrayList<String>();
    var logger = Logger.getLogger("fastqueue");
    logger.setFilter(line -> lines.add(line.getMessage()));
    try {
      for (var queue : List.of(jobs, jobs, reports, reports)) {
        queue.schedule("weekly", "15 2 * * 1", ZoneOffset.UTC, "a");
      }
    } finally {
      logger.setFilter(null);
    }
    lines.removeIf(line -> !line.contains("weekly"));
    assertEquals(1, lines.size(), lines::toString);
    assertTrue(lines.get(0).contains("queue jobs, and now sends to reports"), lines::toString);
  }

  @Test
  void setSendsItsJobOnceAlsoAfterARetry() {
    var reports = client.textQueue("reports").create();
    for (int attempt = 1; attempt <= 2; attempt++) {
      JobSet set = reports.ensureSet("import", new Message<>("report"));
      var members = jobs.sendMany(List.of("a", "b"), o -> o.set("import").keep(PATIENCE));
      assertEquals(attempt == 2, members.get(0).duplicate());
      set.seal();
    }
    assertThrows(Conflict.class, () -> reports.createSet("import", null));
    drain(jobs, (text, job) -> text + "!");
    var counts = new SetCounts("import", 2, 2, 0, 0, 0);
    assertEquals(counts, client.set("import").await(PATIENCE).counts());
    assertEquals(
        List.of("a!", "b!"),
        client.set("import").jobs(jobs).map(FoundJob::result).sorted().toList());
    assertEquals(2, client.set("import").jobs().count());
    var seen = new ArrayList<SetCounts>();
    drain(reports, Handler.of((text, job) -> seen.add(job.setCounts().orElseThrow())));
    assertEquals(List.of(counts), seen);
  }

  @Test
  void topicGivesEachSubscriberACopy() {
    var events = client.textQueue("events").create(s -> s.topic(true));
    assertFails(Conflict.class, () -> jobs.create(s -> s.topics("events")), "update its topics");
    jobs.update(s -> s.topics("events"));
    events.send("a", o -> o.attribute("kind", "new").group("g"));
    var seen = new ArrayList<Object>();
    drain(
        jobs,
        Handler.of((text, job) ->
            seen.addAll(
                List.of(
                    text,
                    job.topic().orElseThrow(),
                    job.group().orElseThrow(),
                    job.attributes()))));
    assertEquals(List.of("a", "events", "g", Map.of("kind", "new")), seen);
  }

  @Test
  void signalWithAnIdempotencyKeyCountsOnce() {
    var job = jobs.send("x", Support::keep);
    job.signal("vote", "a", "first");
    job.signal("vote", "a", "first");
    job.signal("vote", "b", "second");
    assertThrows(Conflict.class, () -> job.signal("vote", "c", "first"));
    assertFails(Invalid.class, () -> job.signal("vote", "c", "ä"), "ASCII");
    drain(
        jobs,
        (text, run) ->
            run.waitFor("vote", String.class, null) + run.waitFor("vote", String.class, null));
    assertEquals("ab", job.result(PATIENCE));
    job.signal("vote", "b", "second"); // also after the end of the job
  }

  @Test
  void shortWaitSaysThatAJobIsNotKept() {
    jobs.update(s -> s.keepFinished(Duration.ZERO));
    assertFails(WaitTimeout.class, () -> jobs.send("a").result(Duration.ofMillis(50)), "not kept");
  }

  @Test
  void oneKeyForDifferentPayloadsIsRefused() {
    List<String> two = List.of("a", "b");
    assertFails(Invalid.class, () -> jobs.sendMany(two, o -> o.key("k")), "one key");
    assertEquals(0L, jobs.details().get("message_count"));
    assertTrue(jobs.sendMany(List.of("a", "a"), o -> o.key("k")).get(1).duplicate());
    jobs.sendMany(two, o -> o.key("newest").ifExists(SendOptions.IfExists.REPLACE));
    jobs.sendMany(two, o -> o.key("cart").ifExists(SendOptions.IfExists.SIGNAL));
  }
}
