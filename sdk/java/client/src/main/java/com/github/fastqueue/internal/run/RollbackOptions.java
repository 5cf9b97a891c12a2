package com.github.fastqueue.internal.run;

import com.github.fastqueue.FastQueueException;
import com.github.fastqueue.internal.http.OutgoingMessage;
import com.github.fastqueue.internal.util.Checks;
import com.github.fastqueue.internal.util.Errors;
import com.github.fastqueue.internal.util.Text;
import java.util.List;
import java.util.Map;
import java.util.function.Supplier;
import java.util.stream.Stream;

/** The options onRollback and commit of one step or call. */
public final class RollbackOptions {
  public Supplier<OutgoingMessage> onRollback;
  public boolean commits;

  /** The job of onRollback after {@link #prepare}, or null. A replay never encodes it. */
  public OutgoingMessage compensation;

  public boolean isUsed() {
    return commits || onRollback != null;
  }

  /** Applies the options before a step or call has any effect. Needs the lock of the flow. */
  void prepare(Flow flow, String noun, String name) {
    if (commits) {
      flow.awaitUndoable(noun, name);
    }
    if (onRollback == null) {
      return;
    }
    try {
      compensation = onRollback.get();
      compensation.queue.payloads.decode(compensation.body);
      Checks.range(
          "The size of its payload", Text.size(compensation.body), 1, Ending.MAX_VALUE_BYTES);
      if (Stream.of("MessageDeduplicationId", "IfExists", "Set", "ReadyAt")
          .anyMatch(option -> compensation.option(option) != null)) {
        throw Errors.invalid("A compensation takes no key, ifExists, set or at.");
      }
    } catch (FastQueueException e) {
      throw flow.reject(
          "onRollback of %s \"%s\" is invalid: %s".formatted(noun, name, e.getMessage()));
    }
    flow.job.settings.tracing.inject(List.of(compensation));
  }

  /** Adds the options to the fields of a try or a call. */
  public void addTo(Map<String, Object> fields) {
    if (compensation != null) {
      fields.put("OnRollback", FollowUps.entries(List.of(compensation)).get(0));
    }
    if (commits) {
      fields.put("Commit", true);
    }
  }
}
