package com.github.fastqueue;

import java.time.ZoneId;
import java.time.ZoneOffset;
import java.util.LinkedHashMap;
import java.util.Map;

/** Creates or updates a schedule. */
final class Schedules {
  private static final int ATTEMPTS = 10; // all processes of an application do this when they start

  private Schedules() {}

  static String path(String name) {
    return "/v1/schedules/" + Checks.name("schedule", name);
  }

  static void put(Api api, String name, String cron, ZoneId zone, String queue, Outgoing message) {
    String path = path(name);
    String zoneName = zone.normalized().equals(ZoneOffset.UTC) ? "UTC" : zone.getId();
    var fields =
        Map.<String, Object>of(
            "cron", cron, "time_zone", zoneName, "queue", queue, "message", message.fields());
    var named = new LinkedHashMap<>(fields);
    named.put("name", name);
    try {
      api.call(Request.write("POST", "/v1/schedules", named));
      return;
    } catch (FastQueueException e) {
      if (!e.is("schedule_exists")) {
        throw e;
      }
    }
    Fields wanted = Fields.of(fields);
    for (int attempt = 1; ; attempt++) {
      Fields known = api.call(Request.get(path, "name"));
      var changes = new LinkedHashMap<>(fields);
      changes.keySet().removeIf(field -> wanted.value(field).equals(known.value(field)));
      try {
        if (!changes.isEmpty()) {
          api.call(Request.write("PATCH", path, changes));
        }
        if (changes.containsKey("queue")) {
          String moved = "Schedule " + name + " now sends to queue " + queue + " instead of ";
          Log.warn(moved + known.text("queue") + ". All queues share the names of schedules.");
        }
        return;
      } catch (FastQueueException e) {
        if (!e.is("schedule_changed") || attempt == ATTEMPTS) {
          throw e;
        }
      }
    }
  }
}
