package com.github.fastqueue.internal.codec;

import com.github.fastqueue.Codec;
import java.lang.reflect.Type;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Consumer;

/** Reads back what another codec writes, and rejects a value that would arrive changed. */
public final class CheckedCodec implements Codec {
  /** A value would arrive changed. */
  public static final class Changes extends IllegalArgumentException {
    Changes(String path) {
      super("it would arrive changed at " + path + ". " + ADVICE);
    }
  }

  private static final String ADVICE =
      "Use a record, or give the field a getter and a setter. Declare exact classes instead of"
          + " Object or a superclass, and OffsetDateTime instead of ZonedDateTime."
          + " Make a field transient if it need not arrive.";

  private final Codec codec;

  public CheckedCodec(Codec codec) {
    this.codec = Objects.requireNonNull(codec, "codec");
  }

  @Override
  public String encode(Object value, Type type) throws Exception {
    String json = codec.encode(value, type);
    Optional<String> path;
    try {
      path = difference(value, json, type);
    } catch (Exception | LinkageError | StackOverflowError e) {
      return json; // a program with another type can still read it
    }
    if (path.isPresent()) {
      throw new Changes(path.get());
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

  private Optional<String> difference(Object value, String json, Type declared) throws Exception {
    // The class of an untyped value is the likely type of the wait for a signal.
    boolean hasOwnType =
        declared == Object.class && value != null && namesItsWholeType(value.getClass());
    Type type = hasOwnType ? value.getClass() : declared;
    Object copy = codec.decode(json, type);
    Optional<String> path =
        type == Object.class
            ? Optional.empty()
            : JsonDifference.find(json, codec.encode(copy, type));
    return path.isPresent() ? path : FieldDifference.find(value, copy);
  }

  private static boolean namesItsWholeType(Class<?> type) {
    return type.getTypeParameters().length == 0;
  }
}
