package com.github.fastqueue.spring;

import java.math.BigDecimal;
import java.time.Instant;
import java.time.OffsetDateTime;
import java.time.ZoneOffset;
import java.time.temporal.ChronoUnit;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.function.Supplier;
import java.util.stream.Stream;

/** Generates values from a seed, with many that are at the edge of their type. */
final class RandomValues {
  private final Random random;

  RandomValues(long seed) {
    random = new Random(seed);
  }

  <T> T oneOf(List<T> values) {
    return values.get(random.nextInt(values.size()));
  }

  boolean flag() {
    return random.nextBoolean();
  }

  long integer() {
    long any = random.nextLong() >> random.nextInt(64);
    return flag() ? any : oneOf(List.of(0L, Long.MIN_VALUE, Long.MAX_VALUE, (1L << 53) + 1));
  }

  double real() {
    double any = Math.scalb(random.nextGaussian(), random.nextInt(-1000, 1000));
    return flag() ? any : oneOf(List.of(-0.0, 1.0, 1e21, Double.MIN_VALUE, Double.MAX_VALUE));
  }

  BigDecimal price() {
    return BigDecimal.valueOf(random.nextInt(100_000), 2);
  }

  BigDecimal decimal() {
    return BigDecimal.valueOf(integer(), random.nextInt(-5, 25));
  }

  String text() {
    var parts = List.of("a", "ä", "😀", "\"", "\\", "\n", "\0", "\u2028", "<", "null", "1", " ");
    return String.join("", list(() -> oneOf(parts)));
  }

  OffsetDateTime time() {
    var units =
        List.of(
            ChronoUnit.DAYS,
            ChronoUnit.MINUTES,
            ChronoUnit.SECONDS,
            ChronoUnit.MILLIS,
            ChronoUnit.NANOS);
    return Instant.ofEpochSecond(random.nextInt() * 20L, random.nextInt(1_000_000_000))
        .atOffset(ZoneOffset.ofTotalSeconds(900 * random.nextInt(-48, 57)))
        .truncatedTo(oneOf(units));
  }

  <T> List<T> list(Supplier<T> item) {
    return Stream.generate(item).limit(random.nextInt(5)).toList();
  }

  <K, V> Map<K, V> map(Supplier<K> key, Supplier<V> value) {
    var map = new LinkedHashMap<K, V>();
    list(key).forEach(one -> map.put(one, value.get()));
    return map;
  }
}
