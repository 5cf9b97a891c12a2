package com.github.fastqueue.internal.codec;

import com.google.gson.JsonArray;
import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import com.google.gson.JsonPrimitive;
import java.math.BigDecimal;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** Compares two JSON texts. Numbers count by value, and arrays in any order, as sets need. */
final class JsonDifference {
  private JsonDifference() {}

  /** Returns the path of the first difference, such as "$.lines[].price". */
  static Optional<String> find(String sent, String got) {
    return sent.equals(got)
        ? Optional.empty()
        : find(JsonParser.parseString(sent), JsonParser.parseString(got), "$");
  }

  private static Optional<String> find(JsonElement sent, JsonElement got, String path) {
    if (sent instanceof JsonObject left && got instanceof JsonObject right) {
      return Stream.concat(left.keySet().stream(), right.keySet().stream())
          .distinct()
          .flatMap(name -> find(left.get(name), right.get(name), path + "." + name).stream())
          .findFirst();
    }
    if (Objects.equals(comparable(sent), comparable(got))) {
      return Optional.empty();
    }
    if (sent instanceof JsonArray left
        && got instanceof JsonArray right
        && left.size() == right.size()) {
      return IntStream.range(0, left.size())
          .boxed()
          .flatMap(i -> find(left.get(i), right.get(i), path + "[]").stream())
          .findFirst();
    }
    return Optional.of(path);
  }

  private record Items(Map<Object, Integer> counts) {}

  private static Object comparable(JsonElement value) {
    if (value instanceof JsonObject object) {
      var fields = new HashMap<String, Object>();
      object.asMap().forEach((name, field) -> fields.put(name, comparable(field)));
      return fields;
    }
    if (value instanceof JsonArray array) {
      var counts = new HashMap<Object, Integer>();
      array.forEach(item -> counts.merge(comparable(item), 1, Integer::sum));
      return new Items(counts);
    }
    return value instanceof JsonPrimitive number && number.isNumber()
        ? new BigDecimal(number.getAsString()).stripTrailingZeros()
        : value;
  }
}
