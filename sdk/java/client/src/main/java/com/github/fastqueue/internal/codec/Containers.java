package com.github.fastqueue.internal.codec;

import java.util.Arrays;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * Looks into arrays and the containers of the JDK. Other collections can load their items lazily.
 */
public final class Containers {
  private Containers() {}

  static boolean isOfJdk(Class<?> type) {
    return type.getName().startsWith("java.");
  }

  /** Returns no items for a value that is no such container. */
  public static Collection<?> items(Object value) {
    if (value instanceof Object[] array) {
      return Arrays.asList(array);
    }
    if (!isOfJdk(value.getClass())) {
      return List.of();
    }
    if (value instanceof Optional<?> optional) {
      return optional.stream().toList();
    }
    if (value instanceof Map<?, ?> map) {
      return map.values();
    }
    return value instanceof Collection<?> items ? items : List.of();
  }
}
