package com.github.fastqueue.spring;

import java.util.Collection;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.Callable;

/**
 * Notices a payload, or an item of one, of another kind. Boot's mapper ignores unknown fields, so a
 * listener would get an object with only nulls, and finish the job.
 */
final class UnknownFields {
  private final Class<?> type;
  private final int depth; // the number of lists, arrays and maps around the type
  private final Set<String> names = new HashSet<>();
  private Collection<?> known;

  UnknownFields(Class<?> type, int depth) {
    this.type = type;
    this.depth = depth;
  }

  /** The owner is an object or its class, and can be a nested one. */
  void add(Object owner, String name, Collection<?> knownToOwner) {
    Class<?> actual = owner instanceof Class<?> c ? c : owner.getClass();
    // Items can have different subtypes, and one may know a field that another lacks.
    boolean isType = depth == 0 ? type.isAssignableFrom(actual) : type == actual;
    if (isType && knownToOwner != null && !knownToOwner.isEmpty()) {
      names.add(name);
      known = knownToOwner;
    }
  }

  /** Throws if the payload or an item has fields, and all of them are unknown. */
  void check(Callable<Object> untypedPayload) throws Exception {
    if (!names.isEmpty() && hasForeignObject(untypedPayload.call(), depth)) {
      throw new IllegalArgumentException(
          (depth == 0 ? "it" : "an item") + " has none of the fields " + known);
    }
  }

  private boolean hasForeignObject(Object value, int levels) {
    if (levels == 0) {
      return value instanceof Map<?, ?> fields
          && !fields.isEmpty()
          && names.containsAll(fields.keySet());
    }
    Object content = value instanceof Map<?, ?> map ? map.values() : value;
    return content instanceof Collection<?> items
        && items.stream().anyMatch(item -> hasForeignObject(item, levels - 1));
  }
}
