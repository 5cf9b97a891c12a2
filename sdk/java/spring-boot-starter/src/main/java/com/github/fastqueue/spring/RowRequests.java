package com.github.fastqueue.spring;

import com.github.fastqueue.Codec;
import com.github.fastqueue.FastQueue;
import com.github.fastqueue.JobHandle;
import com.github.fastqueue.SendOptions;
import com.github.fastqueue.TestNode;
import java.lang.reflect.Type;
import java.time.Duration;
import java.time.Instant;
import java.util.Locale;
import java.util.Map;

/** Turns the rows of an outbox into requests to a test node. */
final class RowRequests {
  /** The body of a row is already encoded. */
  private static final class Verbatim implements Codec {
    @Override
    public String encode(Object value, Type type) {
      return (String) value;
    }

    @Override
    public Object decode(String json, Type type) {
      return json;
    }
  }

  private final FastQueue client;

  RowRequests(TestNode node) {
    client = FastQueue.create(o -> o.url(node.url()).apiKey(node.apiKey()).codec(new Verbatim()));
  }

  void send(OutboxTable.Row row) {
    client.textQueue(row.queue()).send(row.body(), options -> configure(options, row));
  }

  /** Signals, stops or cancels. A stop or cancel that finds no job does nothing. */
  void act(OutboxTable.Row row) {
    Map<String, Object> options = row.options();
    String group = (String) options.get("MessageGroupId");
    JobHandle<?> job = client.textQueue(row.queue()).jobByKey(row.key(), group, false);
    switch (row.action()) {
      case "signal" -> job.signal((String) options.get("Name"), row.body(), row.id().toString());
      case "stop" -> {
        if (options.containsKey("BeforeCommit")) {
          job.stopBeforeCommit(row.body());
        } else {
          job.stop(row.body());
        }
      }
      default -> job.cancel();
    }
  }

  private static void configure(SendOptions options, OutboxTable.Row row) {
    Map<String, Object> fields = row.fields();
    options.key(row.key()).group((String) fields.get("MessageGroupId"));
    if (fields.get("Priority") instanceof Integer priority) {
      options.priority(priority);
    }
    if (fields.get("DelaySeconds") instanceof Long seconds) {
      options.delay(Duration.ofSeconds(seconds));
    }
    if (fields.get("MessageAttributes") instanceof Map<?, ?> attributes) {
      attributes.forEach((name, value) -> options.attribute((String) name, (String) value));
    }
    if (fields.get("IfExists") instanceof String rule) {
      options.ifExists(SendOptions.IfExists.valueOf(rule.toUpperCase(Locale.ROOT)));
    }
    if (fields.get("ReadyAt") instanceof String time) {
      options.at(Instant.parse(time));
    }
    if (fields.get("KeepSeconds") instanceof Long seconds) {
      options.keep(Duration.ofSeconds(seconds));
    }
  }
}
