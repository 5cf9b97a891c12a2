package com.github.fastqueue.spring;

import java.util.Arrays;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;
import java.util.function.UnaryOperator;

/**
 * Prepares a value without a declared type, such as a signal, for Jackson. Jackson takes the type
 * names of items from the declared type of their container, so it would write none.
 */
final class UntypedItems {
  private UntypedItems() {}

  /** Copies the containers of a value, and wraps each item that has a class of the application. */
  static Object wrap(Object value, UnaryOperator<Object> wrapper) {
    if (value == null || !isUntyped(value.getClass())) {
      return value;
    }
    if (value instanceof Object[] items) {
      return wrap(Arrays.asList(items), wrapper);
    }
    if (value instanceof Collection<?> items) {
      return items.stream().map(item -> wrapItem(item, wrapper)).toList();
    }
    if (value instanceof Map<?, ?> map) {
      var copy = new LinkedHashMap<Object, Object>();
      map.forEach((key, item) -> copy.put(key, wrapItem(item, wrapper)));
      return copy;
    }
    return value instanceof Optional<?> optional
        ? optional.map(item -> wrapItem(item, wrapper))
        : value;
  }

  private static Object wrapItem(Object item, UnaryOperator<Object> wrapper) {
    Object copy = wrap(item, wrapper);
    return copy == null || isOfJdk(copy.getClass()) ? copy : wrapper.apply(copy);
  }

  /** A container class of the application can have its own serializer, so it is not copied. */
  private static boolean isUntyped(Class<?> type) {
    return type == Object[].class
        || isOfJdk(type)
        || type.getName().startsWith("com.google.common.collect.")
        || type.getName().startsWith("kotlin.collections.");
  }

  private static boolean isOfJdk(Class<?> type) {
    return type.getName().startsWith("java.");
  }
}
