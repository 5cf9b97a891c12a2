package com.github.fastqueue;

import java.lang.reflect.Type;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Consumer;

/** Reads back what another codec writes, and warns of a value that would arrive changed. */
final class CheckedCodec implements Codec {
  private static final String ADVICE =
      "Use a record, or give the field a getter and a setter. Declare exact classes instead of"
          + " Object or a superclass, and OffsetDateTime instead of ZonedDateTime."
          + " Make a field transient if it need not arrive.";

  private final Codec codec;
  private final Mistakes mistakes = new Mistakes();

  CheckedCodec(Codec codec) {
    this.codec = Objects.requireNonNull(codec, "codec");
  }

  @Override
  public String encode(Object value, Type type) throws Exception {
    String json = codec.encode(value, type);
    try {
      if (type != Object.class) {
        check(value, json, type);
      } else if (value != null && namesItsWholeType(value.getClass())) {
        check(value, json, value.getClass()); // the likely type of the wait for a signal
      }
    } catch (Exception | LinkageError | StackOverflowError e) {
      Mistakes.rethrow(e);
      if (type != Object.class) {
        String why = Reason.message(e).lines().findFirst().orElse("");
        String name = type.getTypeName();
        String text = "A value of %s is sent, but a Java worker could not read it as that type: %s";
        mistakes.report("unreadable_value", name, text.formatted(name, why));
      }
    }
    return json;
  }

  @Override
  public Object decode(String json, Type type) throws Exception {
    return codec.decode(json, type);
  }

  @Override
  public Object decodePayload(String json, Type type, Consumer<String> losses) throws Exception {
    return codec.decodePayload(json, type, losses);
  }

  private void check(Object value, String json, Type type) throws Exception {
    Object copy = codec.decode(json, type);
    Optional<String> path = JsonDifference.find(json, codec.encode(copy, type));
    if (path.isEmpty()) {
      path = FieldDifference.find(value, copy);
    }
    path.ifPresent(where -> reportChange(mistakes, type, where, ADVICE));
  }

  /** Warns once for each type, because a path can contain any key of a map. */
  static void reportChange(Mistakes mistakes, Type type, String path, String advice) {
    String name = type.getTypeName();
    String text = "A value of %s arrives changed at %s. %s".formatted(name, path, advice);
    mistakes.report("value_changes", name, text);
  }

  private static boolean namesItsWholeType(Class<?> type) {
    return type.getTypeParameters().length == 0;
  }
}
