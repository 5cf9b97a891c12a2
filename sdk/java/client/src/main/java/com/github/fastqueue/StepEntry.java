package com.github.fastqueue;

import com.github.fastqueue.internal.util.Fields;
import com.github.fastqueue.internal.util.Json;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * What a job with steps has recorded.
 *
 * @param kind "step", "sleep" (the end of a wait), "signal", "timeout", "call", "child", "stop",
 *     "compensation" or "commit". The last entry of a job that has rolled back is "rollback", with
 *     the reason as its error
 * @param name the name of the step, wait or call
 * @param time when it was recorded
 * @param value plain JSON, or a string if it is other text. It is null if there is none, or the
 *     caller lacks the right receive
 * @param error why a step or a child has failed
 * @param isVoid whether a retry of the dead job has made workers skip this entry
 * @param by the worker, or the sender of a signal
 * @param queue the queue of the children of a call, or of a compensation
 * @param children the IDs of the children of a call
 * @param index the position of a child among the items of its call
 */
public record StepEntry(
    String kind,
    String name,
    Instant time,
    Object value,
    Optional<String> error,
    boolean isVoid,
    Optional<String> by,
    Optional<String> queue,
    List<String> children,
    int index) {

  /**
   * The cluster stores no such entry. It lets released records show a rollback without a new
   * component.
   */
  static StepEntry rollback(String reason, String time) {
    return of(Fields.of(Map.of("Kind", "rollback", "Error", reason, "Time", time)));
  }

  boolean isRollback() {
    return kind.equals("rollback");
  }

  static StepEntry of(Fields entry) {
    return new StepEntry(
        entry.text("Kind"),
        entry.text("Name"),
        entry.time("Time").orElse(Instant.EPOCH),
        entry.text("Kind").equals("stop")
            ? entry.optional("Value").orElse(null)
            : Json.untyped(entry.text("Value")),
        entry.optional("Error"),
        entry.has("Voided"),
        entry.optional("By"),
        entry.optional("Queue"),
        entry.texts("Children"),
        entry.count("Index"));
  }
}
