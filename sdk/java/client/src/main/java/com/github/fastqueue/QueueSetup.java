package com.github.fastqueue;

import com.github.fastqueue.internal.http.ApiClient;
import com.github.fastqueue.internal.http.Request;
import com.github.fastqueue.internal.util.Log;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;

/** Creates or updates a queue. */
final class QueueSetup {
  /** An application can go on to create a queue for each tenant or request. */
  private static final int MAX_DECLARED = 10_000;

  private final ApiClient api;
  private final String name;
  private final Map<String, Object> fields;

  QueueSetup(ApiClient api, String name, Consumer<QueueSettings> given) {
    var settings = new QueueSettings();
    given.accept(settings);
    this.api = api;
    this.name = name;
    this.fields = settings.fields;
  }

  /** Records the settings for a {@link Deployment}. The first call that names a setting wins. */
  void declare() {
    if (api.recordsCreates && api.declared.size() < MAX_DECLARED) {
      api.declared.merge(
          name,
          fields,
          (earlier, later) -> {
            var both = new LinkedHashMap<>(later);
            both.putAll(earlier);
            return both;
          });
    }
  }

  void create(boolean hasResultType) {
    var queue = new LinkedHashMap<>(fields);
    queue.put("name", name);
    queue.put("defaults", hasResultType || api.recordsCreates ? "job" : "client");
    Planner.deploy(api, Map.of("mode", "create", "queues", List.of(queue)));
  }

  boolean isTemporary() {
    return isTemporary(fields);
  }

  static boolean isTemporary(Map<String, Object> settings) {
    return settings.get("delete_when_idle") instanceof Number seconds && seconds.longValue() > 0;
  }

  void update() {
    api.call(Request.write("PATCH", "/v1/queues/" + name, fields))
        .optional("warning")
        .ifPresent(warning -> Log.warn("Queue " + name + ": " + warning));
    checkDeadLetterQueue();
  }

  /** It can be created later, and the caller may have no right to see it. */
  private void checkDeadLetterQueue() {
    if (fields.get("dead_letter_queue") instanceof String other && !other.isEmpty()) {
      try {
        api.queueDetails(other);
      } catch (FastQueueException e) {
        if (e.code().equals("queue_not_found")) {
          Log.warn(
              "Queue "
                  + name
                  + ": there is no queue "
                  + other
                  + " yet. Until you create it, dead jobs stay here.");
        }
      }
    }
  }
}
