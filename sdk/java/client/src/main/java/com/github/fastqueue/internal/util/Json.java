package com.github.fastqueue.internal.util;

import com.github.fastqueue.Codec;
import com.google.gson.Gson;
import com.google.gson.GsonBuilder;
import com.google.gson.JsonElement;
import com.google.gson.JsonParseException;
import com.google.gson.Strictness;
import com.google.gson.ToNumberPolicy;
import java.util.Map;

/** Writes the JSON of the API. Payloads go through a {@link Codec} instead. */
public final class Json {
  private static final Gson GSON =
      new GsonBuilder()
          .disableHtmlEscaping()
          .setObjectToNumberStrategy(ToNumberPolicy.LONG_OR_DOUBLE)
          .setStrictness(Strictness.STRICT)
          .create();

  private Json() {}

  public static String write(Object value) {
    return GSON.toJson(value);
  }

  /** Returns some fields with a comma before each, to be added to an object. */
  public static String more(Map<String, ?> fields) {
    String text = write(fields);
    return fields.isEmpty() ? "" : "," + text.substring(1, text.length() - 1);
  }

  static Object plain(JsonElement value) {
    return GSON.fromJson(value, Object.class);
  }

  /** Returns plain JSON, the text itself if it is no JSON, or null for no text. */
  public static Object untyped(String text) {
    try {
      return text.isEmpty() ? null : GSON.fromJson(text, Object.class);
    } catch (JsonParseException e) {
      return text;
    }
  }
}
