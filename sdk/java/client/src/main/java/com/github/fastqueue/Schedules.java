package com.github.fastqueue;

import com.github.fastqueue.internal.http.ApiClient;
import com.github.fastqueue.internal.http.OutgoingMessage;
import com.github.fastqueue.internal.http.Request;
import com.github.fastqueue.internal.http.RetryingCall;
import com.github.fastqueue.internal.util.Checks;
import com.github.fastqueue.internal.util.Errors;
import java.time.ZoneId;
import java.time.ZoneOffset;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** Makes the requests for ordinary schedules, and for those of customers. */
final class Schedules {
  /** Finds a zone before the fields or after them. Six fields can also end with a weekday. */
  private static final Pattern ZONE_IN_CRON =
      Pattern.compile(
          "(?i)TZ=(\\S+)|^\\s*(?:@\\S+\\s+|(?:\\S+\\s+){5,9})([a-z]{2}[^\\s)]*)[\\s)]*$");

  private static final Pattern FITS_UTC =
      Pattern.compile("(?i)(Etc/)?UTC$|sun|mon|tue|wed|thu|fri|sat");

  private Schedules() {}

  /** Refuses UTC beside another zone in the expression. A node takes UTC for the default. */
  static void checkZone(String cron, ZoneId zone) {
    if (cron == null || zone == null || !zone.normalized().equals(ZoneOffset.UTC)) {
      return;
    }
    Matcher found = ZONE_IN_CRON.matcher(cron);
    if (!found.find()) {
      return;
    }
    String other = found.group(1) != null ? found.group(1) : found.group(2);
    if (!other.equalsIgnoreCase(zone.getId()) && !FITS_UTC.matcher(other).lookingAt()) {
      throw Errors.invalid(
          "The cron expression names the zone "
              + other
              + ", but the time zone is UTC. Name only one zone.");
    }
  }

  static Map<String, Object> declare(
      String name, String cron, ZoneId zone, String queue, OutgoingMessage message) {
    var fields = new LinkedHashMap<String, Object>();
    fields.put("name", Checks.name("schedule", name));
    fields.put("queue", queue);
    fields.putAll(plan(cron, zone, message));
    return fields;
  }

  static List<String> put(ApiClient api, List<Map<String, Object>> schedules) {
    return Planner.deploy(api, Map.of("mode", "sync", "schedules", schedules));
  }

  static void putFor(
      JobQueue<?, ?> queue, String id, String cron, ZoneId zone, OutgoingMessage message) {
    checkZone(cron, zone);
    Map<String, Object> body = plan(cron, zone, message);
    body.put("id", Checks.shortText("ID", id));
    queue.client.checkNoTransaction();
    queue.client.api.call(new Request("POST", path(queue), body, Request.Effect.REPEATABLE, "id"));
  }

  static boolean deleteFor(JobQueue<?, ?> queue, String id) {
    String path = path(queue) + "?" + condition("id", id);
    queue.client.checkNoTransaction();
    ApiClient api = queue.client.api;
    var call =
        new RetryingCall(
            api, new Request("DELETE", path, null, Request.Effect.REPEATABLE, "existed"));
    // An attempt whose response was lost may have deleted the schedule.
    return api.call(call).flag("existed") || call.isInDoubt;
  }

  static Stream<CustomerSchedule> list(JobQueue<?, ?> queue, String query) {
    return queue
        .client
        .api
        .items(path(queue) + "?" + query, "schedules")
        .map(schedule -> CustomerSchedule.of(schedule, queue.ref.payloads));
  }

  static String condition(String name, String value) {
    return name + "=" + Request.escape(Checks.shortText(name, value));
  }

  private static String path(JobQueue<?, ?> queue) {
    return "/v1/queues/" + queue.name() + "/schedules";
  }

  private static Map<String, Object> plan(String cron, ZoneId zone, OutgoingMessage message) {
    if (zone == null) {
      throw Errors.invalid("A schedule needs a time zone, such as ZoneId.of(\"Europe/Berlin\").");
    }
    var fields = new LinkedHashMap<String, Object>();
    fields.put("cron", cron);
    fields.put("time_zone", zone.normalized().equals(ZoneOffset.UTC) ? "UTC" : zone.getId());
    fields.put("message", message.fields());
    return fields;
  }
}
