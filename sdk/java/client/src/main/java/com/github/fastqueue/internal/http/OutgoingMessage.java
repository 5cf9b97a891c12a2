package com.github.fastqueue.internal.http;

import static com.github.fastqueue.internal.Access.ERRORS;
import static com.github.fastqueue.internal.Access.JOBS;

import com.github.fastqueue.SendOptions;
import com.github.fastqueue.internal.ErrorAccess.ErrorKind;
import com.github.fastqueue.internal.util.Checks;
import com.github.fastqueue.internal.util.Errors;
import com.github.fastqueue.internal.util.Text;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Consumer;

/** A message that is about to be sent. The node checks the ranges of its options. */
public final class OutgoingMessage {
  public static final int MAX_BYTES = 1 << 20; // also of all messages of one request

  private static final int MAX_ATTRIBUTES = 10;

  public final String body;

  /** The queue of a follow-up job or a child, or null. */
  public QueueRef<?, ?> queue;

  private final Map<String, Object> options = new LinkedHashMap<>();
  private final Map<String, String> attributes = new LinkedHashMap<>();
  private int size;

  public OutgoingMessage(String body, Consumer<SendOptions> given) {
    this.body = body;
    given.accept(JOBS.newSendOptions(options, attributes));
    // FIFO queues can make keys, and take no replacement.
    if (replaces() && option("MessageDeduplicationId") == null) {
      throw Errors.invalid("ifExists needs a key, which names the older job.");
    }
    size = Text.size(body);
    attributes.forEach(
        (name, value) -> size += Text.checkedSize("attribute", name + " " + value) - 1);
    if (size > MAX_BYTES) {
      throw ERRORS.create(
          ErrorKind.INVALID,
          "message_too_long",
          "The message has "
              + size
              + " bytes, and the limit is "
              + MAX_BYTES
              + ". Store the data elsewhere, and send its address.");
    }
  }

  /** For a message that reaches a node only when its sender can no longer be told of an error. */
  public void checkRanges() {
    if (option("Priority") instanceof Integer priority) {
      Checks.range("priority", priority, -9, 9);
    }
    if (option("DelaySeconds") instanceof Long delay) {
      Checks.range("delay in seconds", delay, 0, 3650 * 86_400);
    }
    Checks.range("The number of attributes", attributes.size(), 0, MAX_ATTRIBUTES);
    for (String name : attributes.keySet()) {
      Checks.range("The size of an attribute's name", Text.size(name), 1, 256);
    }
  }

  public OutgoingMessage to(QueueRef<?, ?> queue) {
    this.queue = queue;
    return this;
  }

  public int size() {
    return size;
  }

  public Object option(String name) {
    return options.get(name);
  }

  boolean replaces() {
    return "replace".equals(option("IfExists")) || "update".equals(option("IfExists"));
  }

  boolean isDeduplicated() {
    return option("MessageDeduplicationId") != null && !"signal".equals(option("IfExists"));
  }

  /** Reports whether the cluster would drop this message as a duplicate of another payload. */
  public boolean isLostBehind(OutgoingMessage first) {
    return isDeduplicated()
        && !replaces()
        && option("MessageDeduplicationId").equals(first.option("MessageDeduplicationId"))
        && Objects.equals(option("MessageGroupId"), first.option("MessageGroupId"))
        && !body.equals(first.body);
  }

  /** Returns a new map with the fields of the API. */
  public Map<String, Object> fields() {
    var fields = new LinkedHashMap<String, Object>(options);
    fields.put("MessageBody", body);
    if (!attributes.isEmpty()) {
      fields.put("MessageAttributes", new LinkedHashMap<>(attributes));
    }
    return fields;
  }

  /** Adds the context of a trace if the message has none, and has room for it. */
  void trace(Map<String, String> carrier) {
    if (!carrier.containsKey("traceparent") || attributes.containsKey("traceparent")) {
      return;
    }
    for (String name : List.of("traceparent", "tracestate")) {
      String value = carrier.getOrDefault(name, "");
      int more = name.length() + value.length();
      if (value.isEmpty() || attributes.size() >= MAX_ATTRIBUTES || size + more > MAX_BYTES) {
        return;
      }
      if (attributes.putIfAbsent(name, value) == null) {
        size += more;
      }
    }
  }
}
