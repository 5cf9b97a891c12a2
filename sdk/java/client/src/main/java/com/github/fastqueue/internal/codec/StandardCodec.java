package com.github.fastqueue.internal.codec;

import com.github.fastqueue.Codec;
import com.github.fastqueue.internal.util.Causes;
import com.google.gson.Gson;
import com.google.gson.GsonBuilder;
import com.google.gson.JsonParseException;
import com.google.gson.Strictness;
import com.google.gson.ToNumberPolicy;
import com.google.gson.reflect.TypeToken;
import com.google.gson.stream.JsonReader;
import com.google.gson.stream.JsonToken;
import com.google.gson.stream.MalformedJsonException;
import java.io.EOFException;
import java.io.IOException;
import java.io.StringReader;
import java.lang.reflect.Type;
import java.util.Optional;

/**
 * The default {@link Codec}: Gson, with the types of modern Java, and without the defaults that
 * would change values silently.
 */
public final class StandardCodec implements Codec {
  public static final Codec INSTANCE = new StandardCodec();

  private static final String ADVICE = "Declare its own class instead of Object or a superclass.";

  private final Gson gson =
      new GsonBuilder()
          .disableHtmlEscaping()
          .disableJdkUnsafe()
          .serializeNulls()
          .setStrictness(Strictness.STRICT)
          .setObjectToNumberStrategy(ToNumberPolicy.LONG_OR_DOUBLE)
          .registerTypeAdapterFactory(new GsonAdapters())
          .create();

  @Override
  public String encode(Object value, Type type) throws IOException {
    if (value != null && value.getClass() == Object.class) {
      throw new IllegalArgumentException("a plain Object has no value.");
    }
    String json = gson.toJson(value);
    if (type != Object.class) {
      checkArrival(json, type);
    }
    return json;
  }

  private void checkArrival(String json, Type type) throws IOException {
    String arrived = gson.toJson(decode(json, type));
    Optional<String> path = JsonDifference.find(json, arrived);
    if (path.isPresent()) {
      throw new IllegalArgumentException(
          "it would arrive changed. " + ADVICE + " The change is at " + path.get() + ".");
    }
  }

  @Override
  public Object decode(String json, Type type) throws IOException {
    try (JsonReader in = gson.newJsonReader(new StringReader(json))) {
      Object value = gson.getAdapter(TypeToken.get(type)).read(in);
      if (in.peek() != JsonToken.END_DOCUMENT) {
        throw new IOException("more text follows the JSON.");
      }
      return value;
    } catch (MalformedJsonException | EOFException e) {
      throw new IOException("it is not JSON.", e);
    } catch (JsonParseException | IllegalStateException e) { // the second line is a link
      throw new IOException(Causes.message(e).lines().findFirst().orElse(""), e);
    }
  }
}
