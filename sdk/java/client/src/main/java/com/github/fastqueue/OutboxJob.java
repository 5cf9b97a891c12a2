package com.github.fastqueue;

import com.github.fastqueue.internal.codec.ValueFormat;
import com.github.fastqueue.internal.run.Ending;
import com.github.fastqueue.internal.util.Checks;
import com.github.fastqueue.internal.util.Text;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Objects;
import java.util.function.Consumer;

/**
 * Signals, stops or cancels the job of a key through an outbox, so only if a transaction commits.
 *
 * <p>Each call inserts a row, and makes no request. The relay carries out the rows of a key in
 * their order, so a call can directly follow the send of its job. <b>Stops and cancels need {@code
 * fastqueue relay --allow-cancel}.</b>
 */
public final class OutboxJob {
  private static final int MAX_REASON_BYTES = 256;

  private final ValueFormat<Object> values;
  private final String key;
  private final String group;
  private final Consumer<Map<String, Object>> insert;

  /**
   * This constructor is for frameworks. In Spring, call {@code FastQueueOutbox.job}.
   *
   * @param group is needed if the queue has {@code deduplicatePerGroup}, and otherwise null
   * @param insert gets the body of a row as "MessageBody", and the members of its options
   */
  public OutboxJob(
      JobQueue<?, ?> queue, String key, String group, Consumer<Map<String, Object>> insert) {
    this.values = new ValueFormat<>("value", Object.class, queue.client.settings.codec);
    this.key = Checks.shortText("key", key);
    this.group = group == null ? null : Checks.shortText("group", group);
    this.insert = insert;
  }

  /**
   * Like {@link JobHandle#signal}. If the key has no job, the relay marks the row as rejected.
   *
   * @param value becomes JSON of up to 256 KiB, and can be null
   */
  public void signal(String name, Object value) {
    Checks.shortText("name of a signal", name);
    String body = value == null ? "" : values.encode(value);
    Checks.range("The size of a signal's value", Text.size(body), 0, Ending.MAX_VALUE_BYTES);
    insert("signal", body, Map.of("Name", name));
  }

  /**
   * Like {@link JobHandle#stop}. If the key has no job, the row has no effect.
   *
   * @param reason has up to 256 bytes, and can be null
   */
  public void stop(String reason) {
    insert("stop", checked(reason), Map.of());
  }

  /** Like {@link #stop}, but it changes nothing if the job's commit has begun or succeeded. */
  public void stopBeforeCommit(String reason) {
    insert("stop", checked(reason), Map.of("BeforeCommit", true));
  }

  /** Like {@link JobHandle#cancel}. If the key has no job, the row has no effect. */
  public void cancel() {
    insert("cancel", "", Map.of());
  }

  private static String checked(String reason) {
    String text = Objects.requireNonNullElse(reason, "");
    Checks.range("The size of a reason", Text.checkedSize("reason", text), 0, MAX_REASON_BYTES);
    return text;
  }

  private void insert(String action, String body, Map<String, Object> more) {
    var fields = new LinkedHashMap<>(more);
    fields.put("Action", action);
    fields.put("MessageBody", body);
    fields.put("MessageDeduplicationId", key);
    if (group != null) {
      fields.put("MessageGroupId", group);
    }
    insert.accept(fields);
  }
}
