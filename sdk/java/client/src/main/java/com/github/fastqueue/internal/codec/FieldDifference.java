package com.github.fastqueue.internal.codec;

import java.lang.reflect.Field;
import java.lang.reflect.Modifier;
import java.time.OffsetDateTime;
import java.util.Collection;
import java.util.Collections;
import java.util.HashMap;
import java.util.IdentityHashMap;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;

/**
 * Compares a value with its decoded copy, field by field. That finds what a mapper never writes,
 * such as a field without a getter, or the region of a ZonedDateTime.
 */
final class FieldDifference {
  private static final Set<String> LEFT_OUT_ON_PURPOSE = Set.of("JsonIgnore", "JsonBackReference");
  private static final ClassValue<List<Field>> FIELDS =
      new ClassValue<>() {
        @Override
        protected List<Field> computeValue(Class<?> type) {
          return Stream.<Class<?>>iterate(
                  type, one -> !Containers.isOfJdk(one), Class::getSuperclass)
              .flatMap(one -> Stream.of(one.getDeclaredFields()))
              .filter(field -> isData(field) && field.trySetAccessible())
              .toList();
        }
      };

  private final Set<Object> seen = Collections.newSetFromMap(new IdentityHashMap<>());

  private FieldDifference() {}

  /** Returns the path of the first difference, such as "$.lines[].price". */
  static Optional<String> find(Object sent, Object got) throws IllegalAccessException {
    return Optional.ofNullable(new FieldDifference().compare(sent, got)).map(path -> "$" + path);
  }

  /** Returns the path from this value to a difference, or null. So do the next three methods. */
  private String compare(Object sent, Object got) throws IllegalAccessException {
    if (sent == null || got == null) {
      return sent == null || sent.equals(Optional.empty()) ? null : "";
    }
    boolean isSameClass = sent.getClass() == got.getClass(); // false for most untyped values
    if (sent instanceof OffsetDateTime time && got instanceof OffsetDateTime copy) {
      return time.isEqual(copy) ? null : ""; // a mapper with a time zone converts on purpose
    }
    if (isScalar(sent)) {
      boolean isLostNumber =
          sent instanceof Number && got instanceof String text && text.matches("NaN|-?Infinity");
      return isLostNumber || (isSameClass && !sent.equals(got)) ? "" : null;
    }
    if (!seen.add(sent)) {
      return null;
    }
    if (sent instanceof Object[] || Containers.isOfJdk(sent.getClass())) {
      return compareItems(sent, got);
    }
    return isSameClass && !(sent instanceof Collection || sent instanceof Map)
        ? compareFields(sent, got)
        : null;
  }

  private String compareFields(Object sent, Object got) throws IllegalAccessException {
    for (Field field : FIELDS.get(sent.getClass())) {
      String path = compare(field.get(sent), field.get(got));
      if (path != null) {
        return "." + field.getName() + path;
      }
    }
    return null;
  }

  private String compareItems(Object sent, Object got) throws IllegalAccessException {
    if (sent instanceof Map<?, ?> left && got instanceof Map<?, ?> right) {
      var copy = new HashMap<Object, Object>(right); // takes keys of any class
      List<?> keys = left.keySet().stream().filter(copy::containsKey).toList();
      return comparePairs(
          keys.stream().map(left::get).toList(), keys.stream().map(copy::get).toList());
    }
    boolean hasNoOrder = got instanceof Set<?> set && set.size() > 1;
    boolean isUnwrapped = sent instanceof Optional && !(got instanceof Optional);
    return hasNoOrder || isUnwrapped
        ? null
        : comparePairs(Containers.items(sent), Containers.items(got));
  }

  private String comparePairs(Collection<?> sent, Collection<?> got) throws IllegalAccessException {
    Iterator<?> copies = got.iterator();
    for (Object item : sent) {
      String path = compare(item, copies.hasNext() ? copies.next() : null);
      if (path != null) {
        return "[]" + path;
      }
    }
    return null;
  }

  private static boolean isScalar(Object value) {
    return value instanceof Enum
        || (value instanceof Comparable && Containers.isOfJdk(value.getClass()));
  }

  private static boolean isData(Field field) {
    return (field.getModifiers() & (Modifier.STATIC | Modifier.TRANSIENT)) == 0
        && !field.isSynthetic()
        && Stream.of(field.getAnnotations())
            .map(annotation -> annotation.annotationType().getSimpleName())
            .noneMatch(LEFT_OUT_ON_PURPOSE::contains);
  }
}
