package com.github.fastqueue;

import com.github.fastqueue.internal.codec.CheckedCodec;
import com.github.fastqueue.internal.codec.StandardCodec;
import java.lang.reflect.Type;
import java.util.function.Consumer;

/**
 * Turns values into JSON, and back. Implement it to use the mapper of your application.
 *
 * <p>The type always comes from your code. Do not let a mapper take class names from the JSON,
 * because every producer could then choose the classes that a worker loads.
 */
public interface Codec {
  /** Returns the JSON of a value that is declared with a type. {@code Object} means any type. */
  String encode(Object value, Type type) throws Exception;

  /** Returns the value of some JSON, or throws if that does not fit the type. */
  Object decode(String json, Type type) throws Exception;

  /**
   * Decodes the payload of a job, and reports each loss, such as a fraction that was cut off. Such
   * a payload is invalid. By default, this is {@link #decode}.
   *
   * @param losses takes the rest of a sentence, such as "1.5 is not a whole number"
   */
  default Object decodePayload(String json, Type type, Consumer<String> losses) throws Exception {
    return decode(json, type);
  }

  /**
   * Returns the built-in codec. It takes records, classes with a constructor without arguments,
   * collections, arrays, enums, {@code Optional}, {@code UUID}, {@code BigDecimal}, {@code byte[]}
   * as base64, and the dates, times and durations of {@code java.time}.
   *
   * <p>It ignores unknown fields. A record needs all its components, except those of the type
   * {@code Optional}. A value that would lose a field on its way is rejected. {@code Object} is
   * read as maps, lists, strings, booleans, {@code Long} and {@code Double}.
   */
  static Codec standard() {
    return StandardCodec.INSTANCE;
  }

  /**
   * Returns a codec that reads back each value that the given one writes. It rejects a value that
   * would arrive changed, and names the field.
   *
   * @param codec must write the same JSON for equal values, and have no side effects
   */
  static Codec checked(Codec codec) {
    return new CheckedCodec(codec);
  }
}
