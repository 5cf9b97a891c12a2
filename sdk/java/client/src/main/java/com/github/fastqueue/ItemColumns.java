package com.github.fastqueue;

import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;

/**
 * Finds the fields that identify the items of a call. A column is a path to a scalar that differs
 * between the items. If the column "id" is still 7, 8, 9 in a replay, the items are the same, even
 * though each has a new timestamp.
 */
final class ItemColumns {
  private static final int MAX_COLUMNS = 32;

  private ItemColumns() {}

  /** Returns a hash of the path and the values of each column. */
  static List<String> digests(List<String> bodies) {
    return columns(bodies).keySet().stream().limit(MAX_COLUMNS).toList();
  }

  /** Reports whether the columns that are unchanged tell the items apart. */
  static boolean recognize(List<String> bodies, Collection<?> recorded) {
    var unchanged = columns(bodies);
    unchanged.keySet().retainAll(recorded);
    var rows = new HashSet<List<Object>>();
    for (int i = 0; i < bodies.size(); i++) {
      int item = i;
      rows.add(unchanged.values().stream().map(values -> values.get(item)).toList());
    }
    return !unchanged.isEmpty() && rows.size() == bodies.size();
  }

  /** The columns with the most values come first. */
  private static Map<String, List<Object>> columns(List<String> bodies) {
    var items =
        bodies.stream().map(body -> scalars("", Json.untyped(body), new TreeMap<>())).toList();
    var found = new ArrayList<Map.Entry<String, List<Object>>>();
    for (String path : items.get(0).keySet()) {
      var values = items.stream().map(item -> item.get(path)).filter(Objects::nonNull).toList();
      if (values.size() == items.size() && Set.copyOf(values).size() >= Math.min(2, items.size())) {
        found.add(Map.entry(CallItems.hash(path + Json.write(values)), values));
      }
    }
    found.sort(Comparator.comparingInt(column -> -Set.copyOf(column.getValue()).size()));
    var columns = new LinkedHashMap<String, List<Object>>();
    found.forEach(column -> columns.put(column.getKey(), column.getValue()));
    return columns;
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
