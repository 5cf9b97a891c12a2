package com.github.fastqueue.internal.run;

import com.github.fastqueue.internal.util.Json;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;

/**
 * Finds the fields that identify the items of a call. A column is a path to a scalar that has a
 * different value in each item. If the column "id" is still 7, 8, 9 in a replay, the items are the
 * same, even though each has a new timestamp.
 */
final class ItemColumns {
  private static final int MAX_COLUMNS = 32;

  private ItemColumns() {}

  /** Returns a hash of the path and the values of each column. */
  static List<String> digests(List<String> bodies) {
    var items =
        bodies.stream().map(body -> scalars("", Json.untyped(body), new TreeMap<>())).toList();
    return items.get(0).keySet().stream()
        .map(path ->
            Map.entry(
                path, items.stream().map(item -> item.get(path)).filter(Objects::nonNull).toList()))
        .filter(column -> new HashSet<>(column.getValue()).size() == items.size())
        .limit(MAX_COLUMNS)
        .map(column -> CallItems.hash(column.getKey() + Json.write(column.getValue())))
        .toList();
  }

  private static Map<String, Object> scalars(String path, Object value, Map<String, Object> found) {
    if (value instanceof Map<?, ?> fields) {
      fields.forEach((name, field) -> scalars(path + Json.write(name), field, found));
    } else if (value instanceof List<?> items) {
      for (int i = 0; i < items.size(); i++) {
        scalars(path + "[" + i + "]", items.get(i), found);
      }
    } else {
      found.put(path, value);
    }
    return found;
  }
}
