package com.github.fastqueue;

import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.stream.Collectors;

/** Creates or updates a queue, and explains how an existing one differs. */
final class QueueSetup {
  private final Api api;
  private final String name;
  private final Map<String, Object> fields;
  private volatile boolean isCreated;

  QueueSetup(Api api, String name, Consumer<QueueSettings> given) {
    var settings = new QueueSettings();
    given.accept(settings);
    this.api = api;
    this.name = name;
    this.fields = settings.fields;
  }

  static Fields details(Api api, String name) {
    return api.call(Request.get("/v1/queues/" + Request.escape(name), "name"));
  }

  void create() {
    if (fields.containsKey("remove_subscribers")) {
      throw Errors.invalid("Only update takes removeSubscribers.");
    }
    if (fields.containsKey("nonblocking_topics")) {
      throw Errors.invalid("Only update takes nonblockingTopics.");
    }
    if (fields.containsKey("delete_up_to")) {
      throw Errors.invalid("Only update takes deleteUpTo.");
    }
    if (fields.containsKey("lift_pauses")) {
      throw Errors.invalid("Only update takes liftPauses.");
    }
    QueueSetup postponed = api.postponedMembers.get(name);
    if (postponed != null && postponed != this && !postponed.isCreated) {
      postponed.create();
    }
    var named = withDefaults();
    // A listener repeats the create of its queue's bean, without the settings that the bean chose.
    boolean isFirst = api.settings.mistakes.isNew("create", name);
    Map<String, Object> expected = isFirst ? withDefaults() : fields;
    named.put("name", name);
    try {
      configure("POST", "/v1/queues", named);
    } catch (FastQueueException e) {
      if (!e.is("queue_exists") && !e.is("forbidden")) {
        throw e;
      }
      compare(Fields.of(expected), e);
    }
    checkDeadLetterQueue();
    isCreated = true;
  }

  /**
   * Spring postpones a create while the cluster is down. If the limiter is missing afterwards, a
   * listener must not create the same queue without it. So later creates repeat this one first.
   */
  void noteIfPostponed() {
    if (!isCreated && fields.containsKey("limited_by")) {
      api.postponedMembers.put(name, this);
    }
  }

  private Map<String, Object> withDefaults() {
    var all = new LinkedHashMap<>(fields);
    Fields given = Fields.of(fields);
    if (!given.flag("limiter") && !given.flag("topic") && !isTemporary()) {
      all.putIfAbsent("max_length", 1_000_000);
      all.putIfAbsent("keep_finished", 86_400);
      all.putIfAbsent("max_attempts", 20);
      all.putIfAbsent("max_retry_delay", Math.max(3600, given.number("retry_delay")));
    }
    return all;
  }

  boolean isTemporary() {
    return fields.get("delete_when_idle") instanceof Number seconds && seconds.longValue() > 0;
  }

  void update() {
    configure("PATCH", "/v1/queues/" + name, fields);
    checkDeadLetterQueue();
  }

  private void configure(String method, String path, Map<String, Object> body) {
    api.call(Request.write(method, path, body))
        .optional("warning")
        .ifPresent(warning -> Log.warn("Queue " + name + ": " + warning));
  }

  /** Any right on a queue is enough to see that it exists. */
  private void compare(Fields given, FastQueueException rejected) {
    Fields actual;
    try {
      actual = details(api, name);
    } catch (FastQueueException e) {
      boolean hasTopics = given.flag("topic") || !given.texts("topics").isEmpty();
      boolean hasLimiter = given.flag("limiter") || given.has("limited_by");
      if (rejected.is("queue_exists") && !hasTopics && !hasLimiter) {
        return;
      }
      throw e.isTemporary() ? e : rejected;
    }
    if (actual.has("refusal")) {
      throw Errors.of(409, "queue_exists", actual.text("refusal"));
    }
    // After a mere warning, jobs would not reach their subscribers, or would have no limit.
    for (String kind : List.of("topic", "limiter")) {
      if (given.flag(kind) && !actual.flag(kind)) {
        String problem = "The queue " + name + " exists, and cannot become a " + kind;
        throw Errors.of(409, "queue_exists", problem + ". Delete it, or choose another name.");
      }
    }
    if (!actual.texts("topics").containsAll(given.texts("topics"))) {
      throw Errors.of(
          409,
          "queue_exists",
          "The queue "
              + name
              + " exists, and subscribes to "
              + actual.texts("topics")
              + " instead of "
              + given.texts("topics")
              + ". Change that with queue.update.");
    }
    String differences =
        given.names().stream()
            .filter(setting -> actual.has(setting) && !agrees(given, actual, setting))
            .map(
                setting ->
                    setting + " is " + actual.value(setting) + ", not " + given.value(setting))
            .collect(Collectors.joining("; "));
    if (!differences.isEmpty()) {
      Log.warn(
          "Queue "
              + name
              + " exists with other settings: "
              + differences
              + ". queue.update changes them. Run it once for each deploy, not at each start.");
    }
  }

  /** A queue can have more tags than the given ones. */
  private static boolean agrees(Fields given, Fields actual, String setting) {
    Optional<Fields> tags = given.part(setting);
    Optional<Fields> known = actual.part(setting);
    if (tags.isPresent() && known.isPresent()) {
      return tags.get().names().stream()
          .allMatch(tag -> tags.get().text(tag).equals(known.get().text(tag)));
    }
    return given.value(setting).equals(actual.value(setting));
  }

  /** It can be created later, and the caller may have no right to see it. */
  private void checkDeadLetterQueue() {
    if (fields.get("dead_letter_queue") instanceof String other && !other.isEmpty()) {
      try {
        details(api, other);
      } catch (FastQueueException e) {
        if (e.is("queue_not_found")) {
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
