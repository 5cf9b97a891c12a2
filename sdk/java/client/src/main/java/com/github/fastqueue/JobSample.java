package com.github.fastqueue;

import com.github.fastqueue.internal.http.QueueRef;
import com.github.fastqueue.internal.http.Request;
import com.github.fastqueue.internal.util.Fields;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/** The jobs of one queue that a {@link DeployCheck} replays. The node chooses them. */
final class JobSample {
  private final QueueRef<?, ?> queue;
  private final List<String> ids = new ArrayList<>();
  private final long begun;

  JobSample(QueueRef<?, ?> queue, int size) {
    this.queue = queue;
    Fields page = call("SampleMessages", Map.of("Size", size), "MessageIds");
    ids.addAll(page.texts("MessageIds"));
    while (page.has("Next")) {
      page = call("SampleMessages", Map.of("Size", size, "After", page.text("Next")), "MessageIds");
      ids.addAll(page.texts("MessageIds"));
    }
    begun = page.number("Waiting") + page.number("Others");
  }

  /** Returns how many open jobs have a wait or a record. */
  long begun() {
    return begun;
  }

  List<String> ids() {
    return ids;
  }

  /** Returns a job with its records, unless it has gone on and needs no replay any more. */
  Optional<Fields> read(String id) {
    try {
      Fields job = call("PeekMessage", Map.of("MessageId", id), "Messages").list("Messages").get(0);
      return Optional.of(job).filter(open -> !JobStatus.of(open).hasEnded());
    } catch (FastQueueException.NotFound e) {
      return Optional.empty();
    }
  }

  private Fields call(String action, Map<String, Object> fields, String expected) {
    var body = new HashMap<>(fields);
    body.put("Action", action);
    return queue.api.call(new Request("POST", queue.path(), body, Request.Effect.NONE, expected));
  }
}
