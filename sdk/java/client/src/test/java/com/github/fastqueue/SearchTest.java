package com.github.fastqueue;

import static com.github.fastqueue.JobStatus.State.DEAD;
import static com.github.fastqueue.JobStatus.State.DELAYED;
import static com.github.fastqueue.JobStatus.State.DONE;
import static com.github.fastqueue.JobStatus.State.READY;
import static com.github.fastqueue.Support.assertFails;
import static com.github.fastqueue.Support.drain;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.github.fastqueue.FastQueueException.Auth;
import com.github.fastqueue.FastQueueException.ErasureIncomplete;
import com.github.fastqueue.FastQueueException.Invalid;
import com.github.fastqueue.internal.http.Request;
import com.github.fastqueue.internal.util.Fields;
import java.time.Duration;
import java.time.Instant;
import java.time.ZoneOffset;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/** Finds, counts and erases the jobs of a customer. */
@ExtendWith(FastQueueExtension.class)
class SearchTest {
  private static final Duration HOUR = Duration.ofHours(1);

  private FastQueue client;
  private JobQueue<String, String> orders;
  private JobQueue<String, String> mails;

  @BeforeEach
  void createQueues(FastQueue given) {
    client = given;
    Consumer<QueueSettings> settings = s -> s.labels("order").maxSchedules(5).keepFinished(HOUR);
    orders = client.textQueue("shop.orders").create(settings);
    mails = client.textQueue("mails").create(settings);
  }

  @Test
  void oneLabelShowsTheStoryOfAnOrder() {
    String id = orders.send("lamp", o -> o.group("c17").attribute("order", "4711")).id();
    orders.send("desk", o -> o.attribute("order", "4712"));
    drain(orders, Handler.of((item, job) -> job.send(mails, "shipped " + item)));

    List<FoundJob<Object>> story = client.jobs(f -> f.attribute("order", "4711")).toList();
    assertEquals(
        List.of("shop.orders DONE lamp", "mails READY shipped lamp"),
        story.stream().map(j -> j.queue() + " " + j.status().state() + " " + j.data()).toList());
    assertEquals(id, story.get(0).status().id());
    assertEquals(
        new JobCounts(
            Map.of("shop.orders", Map.of(DONE, 1L), "mails", Map.of(READY, 1L)), 2, false),
        client.count(f -> f.attribute("order", "4711")));
    assertEquals(new JobCounts(Map.of(), 0, false), client.count(f -> f.group("nobody")));
  }

  @Test
  void eachConditionNarrowsTheSearch() {
    String odd = "a&state=x +%/\"é";
    JobSet set = mails.createSet("import", null);
    orders.send("done", o -> o.group(odd).set("import"));
    orders.send("dead", o -> o.attribute("a", odd).attribute("b", "2").set("import"));
    drain(
        orders,
        (text, job) -> {
          if (text.equals("dead")) {
            throw new GiveUp("no stock");
          }
          return text;
        });
    mails.send("late", o -> o.delay(HOUR).attribute("a", odd).set("import"));

    assertFinds(f -> {}, "done", "dead", "late");
    assertFinds(f -> f.group(odd), "done");
    assertFinds(f -> f.attribute("a", odd), "dead", "late");
    assertFinds(f -> f.attribute("b", "2").attribute("a", odd), "dead");
    assertFinds(f -> f.prefix("shop."), "done", "dead");
    assertFinds(f -> f.queue("mails"), "late");
    assertFinds(f -> f.state(DELAYED), "late");
    assertFinds(JobFilter::open, "dead", "late");
    assertFinds(JobFilter::finished, "done");
    assertFinds(f -> f.text("ea"), "dead");
    assertFinds(f -> f.error("no stock"), "dead");
    assertFinds(f -> f.set("other"));
    assertFinds(f -> f.sentAfter(Instant.now().plus(HOUR)));
    assertFinds(f -> f.sentBefore(Instant.now().minus(HOUR)));
    assertFinds(f -> f.sentBefore(Instant.now().plus(HOUR)).state(DEAD), "dead");
    assertEquals(List.of("done", "dead"), set.jobs().map(FoundJob::data).toList());
  }

  @Test
  void missingValueNeverWidensASearchOrAnErasure() {
    orders.send("a", o -> o.group("?"));
    for (String bad : new String[] {null, "", "\ud800"}) {
      List<Consumer<JobFilter>> filters =
          List.of(
              f -> f.group(bad),
              f -> f.prefix(bad),
              f -> f.queue(bad),
              f -> f.attribute("order", bad),
              f -> f.attribute(bad, "4711"),
              f -> f.text(bad),
              f -> f.error(bad),
              f -> f.set(bad),
              f -> f.state(null),
              f -> f.sentAfter(null),
              f -> f.sentBefore(null));
      for (Consumer<JobFilter> filter : filters) {
        assertThrows(Invalid.class, () -> client.jobs(filter));
        assertThrows(Invalid.class, () -> client.count(filter));
      }
      assertFails(Invalid.class, () -> client.erase(bad), "group");
      assertFails(Invalid.class, () -> client.erase("?", bad), "prefix");
    }
    assertFinds(f -> {}, "a");
  }

  @Test
  void searchCountAndErasureContinueBehindManyOtherJobs() {
    // Their group contains the text, so the node must examine each of them, which fills a page.
    orders.sendMany(Collections.nCopies(15_000, "other"), o -> o.delay(HOUR).group("unknown"));
    List<String> own = IntStream.range(0, 250).mapToObj(i -> "own " + i).toList();
    orders.sendMany(own, o -> o.delay(HOUR).group("c17"));
    Consumer<JobFilter> byText = f -> f.text("own");
    Fields first = client.api.call(Request.get("/v1/jobs?" + JobFilter.query(byText), "jobs"));
    assertTrue(first.list("jobs").isEmpty() && first.has("next"), "the first page must be empty");

    assertEquals(own, client.jobs(byText).map(FoundJob::data).toList());
    assertEquals(own, client.jobs(f -> f.group("c17")).map(FoundJob::data).toList());
    assertEquals(
        new JobCounts(Map.of("shop.orders", Map.of(DELAYED, 250L)), 250, false),
        client.count(byText));
    assertEquals(
        new JobCounts(Map.of("shop.orders", Map.of(DELAYED, 10_000L)), 10_000, true),
        client.count(f -> {}));
    assertEquals(new Erasure(250, 0), client.erase("c17"));
    assertEquals(new Erasure(15_000, 0), client.erase("unknown"));
    assertFinds(f -> {});
  }

  @Test
  void streamGetsOnlyThePagesThatAreRead() {
    orders.sendMany(Collections.nCopies(250, "old"));
    var jobs = client.jobs(f -> {}).iterator();
    assertEquals("old", jobs.next().data());
    mails.send("new");
    Object last = null;
    while (jobs.hasNext()) {
      last = jobs.next().data();
    }
    assertEquals("new", last);
  }

  @Test
  void callerSeesOnlyWhatItMayReceive(TestNode node) {
    orders.send("order");
    mails.send("mail");
    client = clientWith(node, "receive mails");
    assertFinds(f -> {}, "mail");
    assertFails(Auth.class, () -> client.jobs(f -> f.queue("shop.orders")), "forbidden");
    client = clientWith(node, "send mails");
    assertFails(Auth.class, () -> client.jobs(f -> {}), "forbidden");
  }

  @Test
  void erasureRemovesOpenJobsFinishedJobsAndSchedules() {
    orders.send("done", o -> o.group("c17"));
    drain(orders, (text, job) -> text);
    orders.send("open", o -> o.group("c17"));
    orders.send("foreign", o -> o.group("c18"));
    mails.send("mail", o -> o.group("c17"));
    orders.scheduleFor("ada", "@yearly", ZoneOffset.UTC, "digest", o -> o.group("c17"));

    assertEquals(new Erasure(2, 1), client.erase("c17", "shop."));
    assertFinds(f -> {}, "foreign", "mail");
    assertFalse(orders.scheduleOf("ada").isPresent());
    assertEquals(new Erasure(1, 0), client.erase("c17"));
    assertEquals(new Erasure(0, 0), client.erase("c17"));
    assertFinds(f -> {}, "foreign");
  }

  @Test
  void incompleteErasureThrowsWithWhatStays() {
    mails.schedule("yearly", "@yearly", ZoneOffset.UTC, "report", o -> o.group("c17"));
    orders.send("order", o -> o.group("c17"));

    var error = assertFails(ErasureIncomplete.class, () -> client.erase("c17"), "mails");
    assertEquals("erasure_incomplete", error.code());
    assertEquals(new Erasure(1, 0), error.erased());
    assertEquals(
        List.of("mails yearly"), error.kept().stream().map(k -> k.queue() + " " + k.id()).toList());
    assertFinds(f -> {});
  }

  private void assertFinds(Consumer<JobFilter> filter, String... payloads) {
    assertEquals(List.of(payloads), client.jobs(filter).map(FoundJob::data).toList());
    assertEquals(payloads.length, client.count(filter).total());
  }

  private static FastQueue clientWith(TestNode node, String right) {
    return FastQueue.create(o -> o.url(node.url()).apiKey(node.createApiKey(right)));
  }
}
