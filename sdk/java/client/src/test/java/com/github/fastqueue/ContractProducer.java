package com.github.fastqueue;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.github.fastqueue.internal.util.Clock;
import com.github.fastqueue.internal.util.Fields;
import com.github.fastqueue.internal.util.Json;
import com.github.fastqueue.internal.util.Threads;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.lang.reflect.Method;
import java.time.Duration;
import java.time.Instant;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;

/** The driver for systemtest/producers, whose doc.go describes it. */
final class ContractProducer {
  private ContractProducer() {}

  public static void main(String[] args) {
    FastQueue client =
        FastQueue.create(o -> o.retryTimeout(Duration.ofSeconds(Long.parseLong(args[0]))));
    new BufferedReader(new InputStreamReader(System.in, UTF_8))
        .lines()
        .map(Fields::parse)
        .forEach(call -> Threads.start("call", () -> report(client, call)));
  }

  private static void report(FastQueue client, Fields call) {
    var result = new HashMap<String, Object>(Map.of("id", call.number("id")));
    try {
      run(client, call);
    } catch (RuntimeException e) {
      result.put("error", e.toString());
      result.put(
          "outcome",
          e instanceof FastQueueException known
              ? known.outcome().name().toLowerCase(Locale.ROOT)
              : "");
    }
    System.out.writeBytes((Json.write(result) + "\n").getBytes(UTF_8));
  }

  private static void run(FastQueue client, Fields call) {
    JobQueue<String, String> queue = client.textQueue(call.text("queue"));
    List<Message<String>> messages =
        call.list("messages").stream()
            .map(m ->
                new Message<>(
                    m.text("MessageBody"), o -> m.names().forEach(name -> option(o, m, name))))
            .toList();
    switch (call.text("call")) {
      case "create" ->
          queue.create(s ->
              call.part("settings")
                  .ifPresent(given -> given.names().forEach(name -> setting(s, given, name))));
      case "send" -> queue.send(messages.get(0).data(), messages.get(0).options());
      case "batch" -> queue.sendMessages(messages);
      case "signal" -> queue.job(call.text("name")).signal("go", 1);
      case "wait" -> queue.job(call.text("name")).result();
      case "wait_for_set" -> client.set(call.text("name")).await(null);
      case "advance" -> {
        long now = Clock.nanoTime.getAsLong() + Clock.nanos(call.count("seconds"));
        Clock.nanoTime = () -> now;
      }
      default -> throw new IllegalArgumentException(call.text("call"));
    }
  }

  private static void option(SendOptions options, Fields message, String name) {
    String text = message.text(name);
    switch (name) {
      case "MessageBody" -> {}
      case "MessageAttributes" ->
          message
              .part(name)
              .orElseThrow()
              .toMap()
              .forEach((key, value) -> options.attribute(key, (String) value));
      case "DelaySeconds" -> options.delay(Duration.ofSeconds(message.number(name)));
      case "ReadyAt" -> options.at(Instant.parse(text));
      case "Priority" -> options.priority(message.count(name));
      case "MessageGroupId" -> options.group(text);
      case "MessageDeduplicationId" -> options.key(text);
      case "IfExists" ->
          options.ifExists(SendOptions.IfExists.valueOf(text.toUpperCase(Locale.ROOT)));
      case "KeepSeconds" -> options.keep(Duration.ofSeconds(message.number(name)));
      case "Set" -> options.set(text);
      default -> throw new IllegalArgumentException("SendOptions lacks " + name);
    }
  }

  private static void setting(QueueSettings settings, Fields given, String name) {
    Method method =
        Arrays.stream(QueueSettings.class.getMethods())
            .filter(m -> m.getName().equalsIgnoreCase(name.replace("_", "")))
            .findFirst()
            .orElseThrow(() -> new IllegalArgumentException("QueueSettings lacks " + name));
    Class<?> type = method.getParameterTypes()[0];
    try {
      method.invoke(
          settings,
          type == Duration.class
              ? Duration.ofSeconds(given.number(name))
              : Codec.standard().decode(given.value(name).toString(), type));
    } catch (Exception e) {
      throw new IllegalArgumentException(name, e);
    }
  }
}
