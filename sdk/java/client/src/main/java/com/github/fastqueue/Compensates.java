package com.github.fastqueue;

import com.github.fastqueue.internal.codec.UnsavedValue;
import com.github.fastqueue.internal.codec.ValueFormat;
import com.github.fastqueue.internal.util.Fields;
import java.lang.reflect.Type;
import java.util.List;
import java.util.Optional;

/** What a {@linkplain StepOptions#onRollback compensation} undoes. */
public final class Compensates {
  private final Fields fields;
  private final Codec codec;

  private Compensates(Fields fields, Codec codec) {
    this.fields = fields;
    this.codec = codec;
  }

  static Optional<Compensates> of(Fields message, Codec codec) {
    return message.part("Compensates").map(fields -> new Compensates(fields, codec));
  }

  /** Returns the queue of the job that has rolled back. */
  public String queue() {
    return fields.text("Queue");
  }

  /** Returns the ID of the job that has rolled back. */
  public String jobId() {
    return fields.text("MessageId");
  }

  /** Returns the name of the step or call to undo. */
  public String step() {
    return fields.text("Step");
  }

  /** Returns the reason of the stop, or the failure, that has rolled the job back. */
  public String reason() {
    return fields.text("Reason");
  }

  /**
   * Reports whether the step, or the only child of the call, has succeeded, even without a value.
   * <b>A step that has failed can still have had its effect.</b>
   */
  public boolean hasValue() {
    return fields.has("Value");
  }

  /**
   * Returns the saved value of the step, or the result of the only child of the call.
   *
   * @throws FastQueueException.Invalid if it does not fit the type
   */
  public <T> Optional<T> value(Class<T> type) {
    return decode(fields.text("Value"), type);
  }

  /** Returns a value that has a generic type. */
  public <T> Optional<T> value(TypeRef<T> type) {
    return decode(fields.text("Value"), type.type());
  }

  /** Returns the result of each child of the call, which is empty if that child has failed. */
  public <T> List<Optional<T>> values(Class<T> type) {
    return decodeAll(type);
  }

  /** Returns results that have a generic type. */
  public <T> List<Optional<T>> values(TypeRef<T> type) {
    return decodeAll(type.type());
  }

  private <T> List<Optional<T>> decodeAll(Type type) {
    List<?> texts = fields.toMap().get("Values") instanceof List<?> given ? given : List.of();
    return texts.stream().map(text -> this.<T>decode((String) text, type)).toList();
  }

  private <T> Optional<T> decode(String text, Type type) {
    if (text == null || text.isEmpty() || text.equals("null")) {
      return Optional.empty();
    }
    boolean isFromTextQueue = type == String.class && !text.startsWith("\"");
    var format = new ValueFormat<T>("value", type, isFromTextQueue ? null : codec);
    return Optional.ofNullable(UnsavedValue.decode(step(), text, format));
  }
}
