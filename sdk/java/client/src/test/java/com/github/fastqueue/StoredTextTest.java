package com.github.fastqueue;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import java.math.BigDecimal;
import java.math.BigInteger;
import java.time.Duration;
import java.time.Instant;
import java.time.LocalDate;
import java.time.LocalDateTime;
import java.time.LocalTime;
import java.time.Month;
import java.time.MonthDay;
import java.time.OffsetDateTime;
import java.time.OffsetTime;
import java.time.Period;
import java.time.Year;
import java.time.YearMonth;
import java.time.ZonedDateTime;
import java.util.Collections;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.UUID;
import org.junit.jupiter.api.Test;

/**
 * These texts are those of release 0.7. A call finds its items by a hash of their text, so a
 * workflow that waits through an upgrade needs the same bytes, and not only equal JSON.
 */
class StoredTextTest {
  private static final Codec CODEC = Codec.standard();

  enum Size {
    SMALL,
    LARGE {
      @Override
      public String toString() {
        return "big";
      }
    }
  }

  interface Shape {}

  record Circle(int radius) implements Shape {}

  record Drawing(Shape first, List<Shape> more) {}

  record Order(String item, boolean paid, Size size, Optional<Instant> due) {}

  static class Animal {
    String name = "Rex";
    transient int age = 4;
  }

  static class Dog extends Animal {
    int tricks = 3;
  }

  @Test
  void scalars() throws Exception {
    assertStored("\"<é&>\\n\\u001f\\u2028\"", "<é&>\n\u001f\u2028");
    assertStored("1.0", 1.0);
    assertStored("1.0E21", 1e21);
    assertStored("1.50", new BigDecimal("1.50"));
    assertStored("1E+3", new BigDecimal("1e3"));
    assertStored("1000000000000000000000", BigInteger.TEN.pow(21));
    assertStored("\"00000000-0000-0001-0000-000000000002\"", new UUID(1, 2));
    assertStored("\"en_US\"", Locale.US);
  }

  @Test
  void times() throws Exception {
    assertStored("\"2040-01-02T03:04:05.600Z\"", Instant.parse("2040-01-02T03:04:05.6Z"));
    assertStored("\"2040-01-02T03:04:05.600\"", LocalDateTime.parse("2040-01-02T03:04:05.6"));
    assertStored("\"2040-01-02T03:04:00+01:00\"", OffsetDateTime.parse("2040-01-02T03:04+01:00"));
    assertStored(
        "\"2040-01-02T03:04:00+01:00[Europe/Berlin]\"",
        ZonedDateTime.parse("2040-01-02T03:04+01:00[Europe/Berlin]"));
    assertStored("\"03:04:00Z\"", OffsetTime.parse("03:04Z"));
    assertStored("\"03:04\"", LocalTime.of(3, 4));
    assertStored("\"2040-01-02\"", LocalDate.of(2040, 1, 2));
    assertStored("\"2040-01\"", YearMonth.of(2040, 1));
    assertStored("\"2040\"", Year.of(2040));
    assertStored("\"MAY\"", Month.MAY);
    assertStored("{\"month\":1,\"day\":2}", MonthDay.of(1, 2));
    assertStored("\"PT1.5S\"", Duration.ofMillis(1500));
    assertStored("\"P3D\"", Period.ofDays(3));
  }

  @Test
  void recordsAndClasses() throws Exception {
    assertStored(
        "{\"item\":null,\"paid\":true,\"size\":\"LARGE\",\"due\":null}",
        new Order(null, true, Size.LARGE, Optional.empty()));
    assertEquals("{\"tricks\":3,\"name\":\"Rex\"}", CODEC.encode(new Dog(), Dog.class));
    assertEquals(
        "{\"first\":{\"radius\":1},\"more\":[{\"radius\":2}]}",
        CODEC.encode(new Drawing(new Circle(1), List.of(new Circle(2))), Object.class));
  }

  @Test
  void keysOfMaps() throws Exception {
    var time = LocalDateTime.parse("2040-01-02T03:04");
    assertEquals("{\"2040-01-02T03:04:00\":1}", CODEC.encode(Map.of(time, 1), Object.class));
    assertEquals("{\"big\":1}", CODEC.encode(Map.of(Size.LARGE, 1), Object.class));
    assertEquals(
        "{\"null\":null}", CODEC.encode(Collections.singletonMap(null, null), Object.class));
  }

  @Test
  void wholeNumbersAreReadInEachSpelling() throws Exception {
    assertEquals(2, CODEC.decode("2.0", int.class));
    assertEquals(100L, CODEC.decode("1e2", Long.class));
    assertEquals(BigInteger.TEN.pow(21), CODEC.decode("1e+21", BigInteger.class));
    assertThrows(Exception.class, () -> CODEC.decode("1.5", BigInteger.class));
  }

  @Test
  void timeIsNeverGuessed() {
    assertThrows(Exception.class, () -> CODEC.decode("1700000000000", Instant.class));
    assertThrows(Exception.class, () -> CODEC.decode("\"2040-01-02T23:04:05Z\"", LocalDate.class));
  }

  private static void assertStored(String text, Object value) throws Exception {
    assertEquals(text, CODEC.encode(value, value.getClass()));
    assertEquals(value, CODEC.decode(text, value.getClass()));
  }
}
