package com.github.fastqueue;

import com.google.gson.Gson;
import com.google.gson.GsonBuilder;
import com.google.gson.JsonParseException;
import com.google.gson.Strictness;
import com.google.gson.ToNumberPolicy;
import com.google.gson.TypeAdapter;
import com.google.gson.reflect.TypeToken;
import com.google.gson.stream.JsonReader;
import com.google.gson.stream.JsonToken;
import com.google.gson.stream.JsonWriter;
import com.google.gson.stream.MalformedJsonException;
import java.io.EOFException;
import java.io.IOException;
import java.io.StringReader;
import java.lang.reflect.ParameterizedType;
import java.lang.reflect.Type;
import java.time.Duration;
import java.time.Instant;
import java.time.LocalDate;
import java.time.LocalDateTime;
import java.time.LocalTime;
import java.time.OffsetDateTime;
import java.time.Period;
import java.time.YearMonth;
import java.time.ZonedDateTime;
import java.util.Map;
import java.util.Optional;
import java.util.function.Function;

/**
 * Gson, with the types of modern Java, and without the defaults that would change values silently.
 */
final class StandardCodec implements Codec {
  static final Codec INSTANCE = new StandardCodec();

  private static final Map<Class<?>, Function<String, ?>> AS_TEXT =
      Map.of(
          Instant.class,
          Instant::parse,
          Duration.class,
          Duration::parse,
          Period.class,
          Period::parse,
          LocalDate.class,
          LocalDate::parse,
          LocalTime.class,
          LocalTime::parse,
          LocalDateTime.class,
          LocalDateTime::parse,
          OffsetDateTime.class,
          OffsetDateTime::parse,
          ZonedDateTime.class,
          ZonedDateTime::parse,
          YearMonth.class,
          YearMonth::parse);

  private final Gson gson =
      new GsonBuilder()
          .disableHtmlEscaping()
          .disableJdkUnsafe()
          .serializeNulls()
          .setStrictness(Strictness.STRICT)
          .setObjectToNumberStrategy(ToNumberPolicy.LONG_OR_DOUBLE)
          .registerTypeAdapterFactory(StandardCodec::adapter)
          .create();

  @Override
  public String encode(Object value, Type type) throws IOException {
    if (value != null && value.getClass() == Object.class) {
      throw new IllegalArgumentException("a plain Object has no value.");
    }
    if (value != null
        && (value.getClass().isAnonymousClass()
            || value.getClass().isSynthetic()
            || value.getClass().isLocalClass())
        && gson.toJson(value).equals("null")) {
      throw new IllegalArgumentException(
          "Use a record instead of a lambda, or an anonymous or local class.");
    }
    String json = gson.toJson(value);
    // Only lengths are compared, because a set can come back in another order.
    if (type != Object.class && gson.toJson(decode(json, type)).length() != json.length()) {
      throw new IllegalArgumentException(
          "it would arrive changed. Declare its own class, and no superclass.");
    }
    return json;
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
      throw new IOException(Reason.message(e).lines().findFirst().orElse(""), e);
    }
  }

  @SuppressWarnings("unchecked")
  private static <T> TypeAdapter<T> adapter(Gson gson, TypeToken<T> type) {
    Class<?> raw = type.getRawType();
    if (raw == Optional.class) {
      Type inner =
          type.getType() instanceof ParameterizedType p
              ? p.getActualTypeArguments()[0]
              : Object.class;
      return (TypeAdapter<T>) optional(gson, inner);
    }
    if (raw.isRecord()) {
      return (TypeAdapter<T>) new RecordAdapter(gson, type).nullSafe();
    }
    if (raw.isEnum()) {
      return (TypeAdapter<T>) text(name -> constant(raw, name), value -> ((Enum<?>) value).name());
    }
    return AS_TEXT.containsKey(raw)
        ? (TypeAdapter<T>) text(AS_TEXT.get(raw), Object::toString)
        : null;
  }

  private static Object constant(Class<?> type, String name) {
    for (Object constant : type.getEnumConstants()) {
      if (((Enum<?>) constant).name().equals(name)) {
        return constant;
      }
    }
    throw new IllegalArgumentException(type.getSimpleName() + " has no constant " + name);
  }

  private static TypeAdapter<Object> text(
      Function<String, ?> read, Function<Object, String> write) {
    return new TypeAdapter<Object>() {
      @Override
      public void write(JsonWriter out, Object value) throws IOException {
        out.value(write.apply(value));
      }

      @Override
      public Object read(JsonReader in) throws IOException {
        return read.apply(in.nextString());
      }
    }.nullSafe();
  }

  private static TypeAdapter<Optional<?>> optional(Gson gson, Type inner) {
    return new TypeAdapter<>() {
      @Override
      public void write(JsonWriter out, Optional<?> value) throws IOException {
        gson.getAdapter(Object.class)
            .write(out, Optional.ofNullable(value).flatMap(v -> v).orElse(null));
      }

      @Override
      public Optional<?> read(JsonReader in) throws IOException {
        return Optional.ofNullable(gson.getAdapter(TypeToken.get(inner)).read(in));
      }
    };
  }
}
