package com.github.fastqueue.internal.codec;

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
import java.lang.reflect.WildcardType;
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

/** Reads and writes the types that Gson lacks, or would change silently. */
final class GsonAdapters implements TypeAdapterFactory {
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

  private interface Read<T> {
    T from(JsonReader in) throws IOException;
  }

  private interface Write<T> {
    void to(JsonWriter out, T value) throws IOException;
  }

  @Override
  @SuppressWarnings("unchecked")
  public <T> TypeAdapter<T> create(Gson gson, TypeToken<T> type) {
    return (TypeAdapter<T>) adapter(gson, type, type.getRawType());
  }

  /** Returns null for the types that Gson handles well. */
  private TypeAdapter<?> adapter(Gson gson, TypeToken<?> type, Class<?> raw) {
    if (type.getType() instanceof WildcardType wildcard) {
      // Gson would drop the arguments of the bound, and read their records as maps.
      return gson.getAdapter(TypeToken.get(wildcard.getUpperBounds()[0]));
    }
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
      // Gson would read "yes" as false.
      return GsonAdapters.<Boolean>of(JsonReader::nextBoolean, JsonWriter::value).nullSafe();
    }
    if (raw == byte[].class) {
      return text(
          Base64.getDecoder()::decode, value -> Base64.getEncoder().encodeToString((byte[]) value));
    }
    if (ZoneId.class.isAssignableFrom(raw)) {
      return text(ZoneId::of, Object::toString);
    }
    if (AS_TEXT.containsKey(raw)) {
      return text(AS_TEXT.get(raw), GsonAdapters::format);
    }
    if (raw == BigInteger.class) {
      return GsonAdapters.<BigInteger>of(in -> readBigInteger(gson, in), JsonWriter::value)
          .nullSafe();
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
  @SuppressWarnings("unchecked") // Gson's adapter writes any map
  private static <T> TypeAdapter<T> withTimeKeys(TypeAdapter<T> maps) {
    return of(maps::read, (out, map) -> maps.write(out, (T) formatKeys((Map<?, ?>) map)));
  }

  private static Map<?, ?> formatKeys(Map<?, ?> map) {
    if (map == null || map.keySet().stream().noneMatch(GsonAdapters::needsSeconds)) {
      return map;
    }
    var copy = new LinkedHashMap<String, Object>();
    map.forEach((key, item) -> copy.put(format(key), item));
    return copy;
  }

  /** Also reads 1e+21, which is how JavaScript writes a large integer. */
  private static BigInteger readBigInteger(Gson gson, JsonReader in) throws IOException {
    try {
      return gson.getAdapter(BigDecimal.class).read(in).toBigIntegerExact();
    } catch (ArithmeticException e) {
      throw new JsonParseException("Expected an integer at " + in.getPreviousPath(), e);
    }
  }

  /** Gson would read an unknown name as null. */
  @SuppressWarnings("unchecked")
  private static <E extends Enum<E>> E constant(Class<?> type, String name) {
    return Enum.valueOf((Class<E>) type, name);
  }

  private static TypeAdapter<?> text(Function<String, ?> parse, Function<Object, String> format) {
    Read<Object> read = in -> parse.apply(readString(in));
    return of(read, (out, value) -> out.value(format.apply(value))).nullSafe();
  }

  private static String readString(JsonReader in) throws IOException {
    if (in.peek() != JsonToken.STRING) {
      throw new JsonParseException(
          "Expected a string but was " + in.peek() + " at " + in.getPath());
    }
    return in.nextString();
  }

  private static TypeAdapter<Optional<?>> optional(Gson gson, Type inner) {
    return of(
        in -> Optional.ofNullable(gson.getAdapter(TypeToken.get(inner)).read(in)),
        (out, value) ->
            gson.getAdapter(Object.class)
                .write(out, Optional.ofNullable(value).flatMap(v -> v).orElse(null)));
  }

  private static <T> TypeAdapter<T> of(Read<T> read, Write<T> write) {
    return new TypeAdapter<>() {
      @Override
      public void write(JsonWriter out, T value) throws IOException {
        write.to(out, value);
      }

      @Override
      public T read(JsonReader in) throws IOException {
        return read.from(in);
      }
    };
  }
}
