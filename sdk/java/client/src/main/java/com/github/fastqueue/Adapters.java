package com.github.fastqueue;

import com.google.gson.Gson;
import com.google.gson.JsonParseException;
import com.google.gson.TypeAdapter;
import com.google.gson.TypeAdapterFactory;
import com.google.gson.reflect.TypeToken;
import com.google.gson.stream.JsonReader;
import com.google.gson.stream.JsonToken;
import com.google.gson.stream.JsonWriter;
import java.io.IOException;
import java.lang.reflect.Modifier;
import java.lang.reflect.ParameterizedType;
import java.lang.reflect.Type;
import java.math.BigDecimal;
import java.math.BigInteger;
import java.time.Duration;
import java.time.Instant;
import java.time.LocalDate;
import java.time.LocalDateTime;
import java.time.LocalTime;
import java.time.OffsetDateTime;
import java.time.OffsetTime;
import java.time.Period;
import java.time.Year;
import java.time.YearMonth;
import java.time.ZoneId;
import java.time.ZonedDateTime;
import java.util.Base64;
import java.util.Calendar;
import java.util.Collection;
import java.util.Date;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;
import java.util.function.Function;
import java.util.regex.Pattern;

/** The types that Gson lacks, or would change silently. */
final class Adapters implements TypeAdapterFactory {
  private static final Map<Class<?>, Function<String, ?>> AS_TEXT =
      Map.ofEntries(
          Map.entry(String.class, text -> text),
          Map.entry(Instant.class, Instant::parse),
          Map.entry(Duration.class, Duration::parse),
          Map.entry(Period.class, Period::parse),
          Map.entry(LocalDate.class, LocalDate::parse),
          Map.entry(LocalTime.class, LocalTime::parse),
          Map.entry(LocalDateTime.class, LocalDateTime::parse),
          Map.entry(OffsetTime.class, OffsetTime::parse),
          Map.entry(OffsetDateTime.class, OffsetDateTime::parse),
          Map.entry(ZonedDateTime.class, ZonedDateTime::parse),
          Map.entry(Year.class, Year::parse),
          Map.entry(YearMonth.class, YearMonth::parse));

  private static final Pattern WITHOUT_SECONDS = Pattern.compile("(^|\\dT)\\d\\d:\\d\\d(?!:)");

  private static final TypeAdapter<Boolean> BOOLEAN =
      new TypeAdapter<Boolean>() {
        @Override
        public void write(JsonWriter out, Boolean value) throws IOException {
          out.value(value);
        }

        @Override
        public Boolean read(JsonReader in) throws IOException {
          return in.nextBoolean(); // Gson would read "yes" as false
        }
      }.nullSafe();

  @Override
  @SuppressWarnings("unchecked")
  public <T> TypeAdapter<T> create(Gson gson, TypeToken<T> type) {
    return (TypeAdapter<T>) adapter(gson, type, type.getRawType());
  }

  /** Returns null for the types that Gson handles well. */
  private TypeAdapter<?> adapter(Gson gson, TypeToken<?> type, Class<?> raw) {
    if (raw == Optional.class) {
      return optional(
          gson,
          type.getType() instanceof ParameterizedType p
              ? p.getActualTypeArguments()[0]
              : Object.class);
    }
    if (raw.isRecord()) {
      return new RecordAdapter(gson, type).nullSafe();
    }
    if (raw.isEnum()) {
      return text(name -> constant(raw, name), value -> ((Enum<?>) value).name());
    }
    if (raw == boolean.class || raw == Boolean.class) {
      return BOOLEAN;
    }
    if (raw == byte[].class) {
      return text(
          Base64.getDecoder()::decode, value -> Base64.getEncoder().encodeToString((byte[]) value));
    }
    if (ZoneId.class.isAssignableFrom(raw)) {
      return text(ZoneId::of, Object::toString);
    }
    if (AS_TEXT.containsKey(raw)) {
      return text(AS_TEXT.get(raw), Adapters::format);
    }
    if (raw == BigInteger.class) {
      return bigInteger(gson);
    }
    if (Map.class.isAssignableFrom(raw)) {
      return withTimeKeys(gson.getDelegateAdapter(this, type));
    }
    check(raw);
    return null;
  }

  private static void check(Class<?> type) {
    if (type.isPrimitive()
        || type.isArray()
        || type == Number.class
        || Enum.class.isAssignableFrom(type)
        || Collection.class.isAssignableFrom(type)
        || Map.class.isAssignableFrom(type)) {
      return;
    }
    if (Date.class.isAssignableFrom(type) || Calendar.class.isAssignableFrom(type)) {
      throw new IllegalArgumentException(
          type.getSimpleName() + " would lose its milliseconds or its zone. Use Instant.");
    }
    if (type.isAnonymousClass()
        || type.isSynthetic()
        || (type.isLocalClass() && !Modifier.isStatic(type.getModifiers()))) {
      throw new IllegalArgumentException(
          "Use a record instead of a lambda, or an anonymous or local class.");
    }
    if (Modifier.isAbstract(type.getModifiers())) {
      throw new IllegalArgumentException(
          type.getSimpleName()
              + " is abstract, and JSON never chooses a class. Declare a record or a concrete class.");
    }
  }

  private static boolean needsSeconds(Object value) {
    return value instanceof OffsetDateTime
        || value instanceof ZonedDateTime
        || value instanceof LocalDateTime
        || value instanceof OffsetTime;
  }

  /** At a full minute, toString leaves out the seconds, which RFC 3339 requires. */
  private static String format(Object value) {
    String text = String.valueOf(value);
    return needsSeconds(value) ? WITHOUT_SECONDS.matcher(text).replaceFirst("$0:00") : text;
  }

  /** Gson writes the keys of a map with toString instead of their adapter. */
  private static <T> TypeAdapter<T> withTimeKeys(TypeAdapter<T> maps) {
    return new TypeAdapter<>() {
      @Override
      @SuppressWarnings("unchecked") // Gson's adapter writes any map
      public void write(JsonWriter out, T value) throws IOException {
        if (value instanceof Map<?, ?> map
            && map.keySet().stream().anyMatch(Adapters::needsSeconds)) {
          var copy = new LinkedHashMap<String, Object>();
          map.forEach((key, item) -> copy.put(format(key), item));
          maps.write(out, (T) copy);
        } else {
          maps.write(out, value);
        }
      }

      @Override
      public T read(JsonReader in) throws IOException {
        return maps.read(in);
      }
    };
  }

  /** Also reads 1e+21, which is how JavaScript writes a large integer. */
  private static TypeAdapter<BigInteger> bigInteger(Gson gson) {
    return new TypeAdapter<BigInteger>() {
      @Override
      public void write(JsonWriter out, BigInteger value) throws IOException {
        out.value(value);
      }

      @Override
      public BigInteger read(JsonReader in) throws IOException {
        try {
          return gson.getAdapter(BigDecimal.class).read(in).toBigIntegerExact();
        } catch (ArithmeticException e) {
          throw new JsonParseException("Expected an integer at " + in.getPreviousPath(), e);
        }
      }
    }.nullSafe();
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
        if (in.peek() != JsonToken.STRING) {
          throw new JsonParseException(
              "Expected a string but was " + in.peek() + " at " + in.getPath());
        }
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
