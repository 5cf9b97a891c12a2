package com.github.fastqueue.spring;

import static org.assertj.core.api.Assertions.assertThat;

import com.github.fastqueue.FastQueue;
import com.github.fastqueue.Job;
import com.github.fastqueue.JobQueue;
import com.jayway.jsonpath.JsonPath;
import java.time.Instant;
import java.time.OffsetDateTime;
import java.time.ZoneOffset;
import java.time.ZonedDateTime;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.context.annotation.Bean;
import org.springframework.scheduling.support.CronExpression;

/** An annotation creates, updates and deletes a schedule. */
class ScheduleTest extends Fixture {
  static class Report {
    final List<Image> images = new CopyOnWriteArrayList<>();

    @FastQueueListener(queue = "${q}")
    @FastQueueSchedule(
        cron = "${cron}",
        zone = "${zone:UTC}",
        payload = "${payload:{\"path\":\"a\",\"width\":1}}")
    void run(Image image) {
      images.add(image);
    }
  }

  @Test
  void eachStartWritesTheSchedule() throws Exception {
    set("cron=-");
    start(Report.class).close(); // there is none to delete
    set("cron=0 15 2 ? * MON-FRI", "zone=Europe/Berlin");
    var first = start(Report.class);
    assertThat(field("cron")).containsExactly("15 2 * * 1,2,3,4,5");
    assertThat(field("time_zone")).containsExactly("Europe/Berlin");
    fastqueue("schedule", "run", name);
    eventually(
        () -> assertThat(first.getBean(Report.class).images).containsExactly(new Image("a", 1)));

    set("cron=CRON_TZ=Asia/Tokyo 0 2 * * monday", "zone=UTC");
    start(Report.class);
    assertThat(field("cron")).containsExactly("0 2 * * mon");
    assertThat(field("time_zone")).containsExactly("Asia/Tokyo");

    set("cron=@yearly");
    start(Report.class);
    assertThat(field("cron")).containsExactly("@yearly");
    set("cron=-");
    start(Report.class);
    assertThat(field("cron")).isEmpty();
  }

  static class Digests {
    final List<OffsetDateTime> times = new CopyOnWriteArrayList<>();

    @Bean
    JobQueue<Image, Object> digests(FastQueue client, @Value("${q}-digests") String name) {
      return client.queue(name, Image.class).create(s -> s.maxSchedules(7).labels("group"));
    }

    @FastQueueListener(queue = "${q}-digests")
    @FastQueueSchedule(cron = "@yearly", zone = "Asia/Tokyo")
    void run(Job job) {
      times.add(job.planned().orElseThrow());
    }
  }

  @Test
  void listenerGetsThePlannedTimeInTheZoneOfItsSchedule() throws Exception {
    var digests = start(Digests.class).getBean(Digests.class);
    fastqueue("schedule", "run", name + "-digests");
    eventually(() -> assertThat(digests.times).hasSize(1));
    assertThat(digests.times.get(0).getOffset()).isEqualTo(ZoneOffset.ofHours(9));
  }

  @Test
  void beanDeclaresLabelsAndCustomerSchedulesThatSurviveARestart() {
    set("spring.application.name=" + name);
    var digests = NODE.client().textQueue(name + "-digests");
    start(Digests.class).close();
    digests.scheduleFor("ada", "@yearly", ZoneOffset.UTC, "{}");
    start(Digests.class);
    assertThat(digests.details())
        .containsEntry("labels", List.of("group"))
        .containsEntry("max_schedules", 7L)
        .containsEntry("schedules", 1L);
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "cron=0 0 9 ? * FRI#2 | which schedules lack",
        "cron=0 0 9 13 * FRI | Spring needs both to match",
        "zone=Mars/Olympus | Mars/Olympus",
        "payload=[] | of its schedule does not fit"
      })
  void mistakeEndsTheStart(String property, String problem) {
    set("cron=@daily", property);
    assertThat(startFails(Report.class)).contains("Report.run", problem);
  }

  @Test
  void expressionThatTheNodeRejectsEndsTheStart() {
    set("cron=61 * * * *");
    assertThat(startFails(Report.class)).contains("schedule " + name, "0 to 59");
    set("cron=*/10 * * * * *");
    assertThat(startFails(Report.class))
        .contains("schedule " + name, "must have 0 in its first field");
  }

  static class Moved {
    @FastQueueListener(queue = "${q}-other")
    @FastQueueSchedule(cron = "@daily", name = "${q}")
    void run() {}
  }

  @Test
  void startChangesAndMovesAScheduleWithoutAskingForASync() throws Exception {
    set("spring.application.name=" + name, "cron=@daily");
    start(Report.class).close();
    try (var warnings = new Warnings()) {
      set("cron=@yearly");
      start(Report.class).close();
      assertThat(warnings.with(name)).isEmpty();
    }
    start(Moved.class);
    assertThat(field("queue")).containsExactly(name + "-other");
  }

  @Test
  void scheduleNeedsTheRightManage() {
    set("cron=@daily", "fastqueue.api-key=" + NODE.createApiKey("receive " + name));
    assertThat(startFails(Report.class)).contains("listeners cannot start", "manage " + name);
    set("cron=-");
    assertThat(start(Report.class).getBean(Listeners.class).isRunning()).isTrue();
  }

  static class SameName {
    @FastQueueListener(queue = "other")
    @FastQueueSchedule(cron = "@daily", name = "${q}")
    void run() {}
  }

  @Test
  void twoSchedulesWithOneName() {
    set("cron=@daily");
    assertThat(startFails(Report.class, SameName.class))
        .contains("The schedule " + name + " has two listeners");
  }

  /** The node plans the same times as Spring would. */
  @ParameterizedTest
  @ValueSource(
      strings = {
        "0 0/20 3 1 1 ?",
        "0 5 4 L * *",
        "0 0 6 ? FEB */2",
        "00 0 7 * * 7",
        "0 0 8 */9 * SAT,SUN",
        "0 0 9 L-2 * ?"
      })
  void sixFieldsKeepTheirMeaning(String cron) throws Exception {
    var spring = CronExpression.parse(cron);
    var before = spring.next(ZonedDateTime.now(ZoneOffset.UTC));
    queue.schedule(name, Cron.toCrontab(cron), ZoneOffset.UTC, "x");
    String next = field("next").get(0);
    var after = spring.next(ZonedDateTime.now(ZoneOffset.UTC));
    assertThat(Instant.parse(next)).isIn(before.toInstant(), after.toInstant());
  }

  /** Returns a field of this test's schedule, or nothing if there is no schedule. */
  private List<String> field(String field) throws Exception {
    String all = fastqueue("schedule", "list", "--output", "json");
    return JsonPath.read(all, "$..[?(@.name == '" + name + "')]." + field);
  }
}
