package com.github.fastqueue;

import static com.github.fastqueue.Support.PATIENCE;
import static com.github.fastqueue.Support.assertFails;
import static com.github.fastqueue.Support.drain;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.github.fastqueue.FastQueueException.Conflict;
import com.github.fastqueue.FastQueueException.Invalid;
import com.github.fastqueue.FastQueueException.NotFound;
import com.github.fastqueue.Support.Image;
import com.github.fastqueue.internal.http.Request;
import java.time.Duration;
import java.time.Instant;
import java.time.LocalTime;
import java.time.OffsetDateTime;
import java.time.ZoneId;
import java.time.ZoneOffset;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/** Each customer has a schedule, whose jobs know their planned time. */
@ExtendWith(FastQueueExtension.class)
class CustomerScheduleTest {
  private static final ZoneId TOKYO = ZoneId.of("Asia/Tokyo");

  @Test
  void scheduleIsCreatedReplacedAndDeleted(FastQueue client) {
    var digests = client.queue("digests", Image.class).create(s -> s.maxSchedules(2));
    String id = "../ada+news@example.com?id=b&é #";
    digests.scheduleFor(id, "@yearly", ZoneOffset.UTC, new Image("a", 1));
    digests.scheduleFor("b", "@yearly", ZoneOffset.UTC, new Image("b", 2));
    digests.scheduleFor(id, "0 9 1 1 *", TOKYO, new Image("c", 3), o -> o.group("c17"));

    CustomerSchedule found = digests.scheduleOf(id).orElseThrow();
    assertEquals(
        new CustomerSchedule(
            id,
            "0 9 1 1 *",
            "Asia/Tokyo",
            Optional.of("c17"),
            Map.of("name", "c", "width", 3L),
            found.next(),
            Optional.empty(),
            Optional.empty()),
        found);
    assertEquals(LocalTime.of(9, 0), found.next().orElseThrow().atZone(TOKYO).toLocalTime());
    assertEquals(List.of(found), digests.schedulesOfGroup("c17").toList());
    assertFails(
        Conflict.class,
        () -> digests.scheduleFor("third", "@yearly", TOKYO, new Image("d", 4)),
        "limit_reached",
        "max_schedules");

    assertTrue(digests.unscheduleFor(id));
    assertFalse(digests.unscheduleFor(id));
    assertEquals(Optional.empty(), digests.scheduleOf(id));
    assertEquals(List.of("b"), digests.schedules().map(CustomerSchedule::id).toList());
  }

  @Test
  void listHasAllPages(FastQueue client) {
    var digests = client.textQueue("digests").create(s -> s.maxSchedules(1000));
    List<String> ids = IntStream.range(100, 220).mapToObj(i -> "user+" + i).toList();
    ids.forEach(id -> digests.scheduleFor(id, "@yearly", TOKYO, "17"));
    assertTrue(client.api.call(Request.get("/v1/queues/digests/schedules", null)).has("next"));

    assertEquals(ids, digests.schedules().map(CustomerSchedule::id).toList());
    assertEquals("17", digests.scheduleOf("user+100").orElseThrow().data());
  }

  @Test
  void mistakesAreRefused(FastQueue client) {
    var digests = client.textQueue("digests");
    assertFails(NotFound.class, () -> digests.scheduleFor("a", "@daily", TOKYO, "x"), "digests");
    digests.create(s -> s.maxSchedules(5));
    for (String bad : new String[] {null, "", "\ud800", "a".repeat(129)}) {
      assertFails(Invalid.class, () -> digests.scheduleFor(bad, "@daily", TOKYO, "x"), "ID");
      assertFails(Invalid.class, () -> digests.unscheduleFor(bad), "id");
      assertFails(Invalid.class, () -> digests.scheduleOf(bad), "id");
      assertFails(Invalid.class, () -> digests.schedulesOfGroup(bad), "group");
    }
    assertFails(Invalid.class, () -> digests.scheduleFor("a", "61 * * * *", TOKYO, "x"), "0 to 59");
    assertFails(Invalid.class, () -> digests.scheduleFor("a", null, TOKYO, "x"), "cron");
    assertFails(Invalid.class, () -> digests.scheduleFor("a", "@daily", null, "x"), "time zone");
    assertFails(Invalid.class, () -> digests.scheduleFor("a", "@daily", TOKYO, "x".repeat(2000)));
    assertFails(
        Invalid.class,
        () -> digests.scheduleFor("a", "@daily", TOKYO, "x", o -> o.at(Instant.now())),
        "ReadyAt");
    assertEquals(0, digests.schedules().count());
  }

  @Test
  void deployCheckChangesNoScheduleAndErasesNothing(FastQueue client) {
    var digests = client.textQueue("digests").create(s -> s.maxSchedules(5));
    digests.scheduleFor("a", "@yearly", TOKYO, "x", o -> o.group("c17"));
    var check = new DeployCheck(line -> {});
    try (check) {
      digests.scheduleFor("b", "@yearly", TOKYO, "x");
      digests.unscheduleFor("a");
      client.erase("c17");
    }
    assertEquals(List.of("a"), digests.schedules().map(CustomerSchedule::id).toList());
  }

  /** It has its own node, because the clock never goes back. */
  @Test
  void jobKeepsItsPlannedTimeInARetry() {
    try (var node = TestNode.start()) {
      var digests =
          node.client()
              .textQueue("digests")
              .create(s -> s.maxSchedules(1).retryDelay(Duration.ZERO));
      digests.scheduleFor("ada", "0 9 * * *", TOKYO, "scheduled");
      Instant next = digests.scheduleOf("ada").orElseThrow().next().orElseThrow();
      node.advance(Duration.between(Instant.now(), next).abs().plusMinutes(1), PATIENCE);
      digests.send("sent");

      var seen = new CopyOnWriteArrayList<String>();
      drain(
          digests,
          (text, job) -> {
            seen.add(text + " " + job.planned());
            if (text.equals("scheduled") && job.attempt() == 1) {
              throw new IllegalStateException("once more");
            }
            return text;
          });
      String scheduled = "scheduled " + Optional.of(next.atOffset(ZoneOffset.ofHours(9)));
      assertEquals(
          List.of(scheduled, scheduled, "sent " + Optional.empty()),
          seen.stream().sorted().toList());
      assertEquals(Optional.of(next), digests.scheduleOf("ada").orElseThrow().last());
    }
  }

  @Test
  void unitTestSetsThePlannedTime(FastQueue client) {
    var time = OffsetDateTime.parse("2027-01-06T00:30:00+09:00");
    Handler<String, String> day =
        (text, job) -> {
          job.wait("pause", Duration.ofMinutes(1));
          return job.planned().map(t -> t.toLocalDate().toString()).orElse("none");
        };
    var digests = client.textQueue("digests");
    assertEquals("2027-01-06", TestRun.of(digests, day).planned(time).run("a").result());
    assertEquals("none", TestRun.of(digests, day).run("a").result());
  }
}
