package com.github.fastqueue;

import java.time.ZoneId;
import java.time.ZoneOffset;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/** Declares schedules, and creates or updates them. */
final class Schedules {
  private Schedules() {}

  static Map<String, Object> declare(
      String name, String cron, ZoneId zone, String queue, Outgoing message) {
    var fields = new LinkedHashMap<String, Object>();
    fields.put("name", Checks.name("schedule", name));
    fields.put("queue", queue);
    fields.put("cron", cron);
    fields.put("time_zone", zone.normalized().equals(ZoneOffset.UTC) ? "UTC" : zone.getId());
    fields.put("message", message.fields());
    return fields;
  }

  static List<String> put(Api api, List<Map<String, Object>> schedules) {
    return Planner.deploy(api, Map.of("mode", "sync", "schedules", schedules));
  }
}
