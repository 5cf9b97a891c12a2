package com.github.fastqueue.spring;

import java.util.Collection;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.function.Consumer;
import java.util.stream.Stream;

/**
 * Notices what Jackson drops from one payload without an error: the fraction of a number for an
 * integer, and a field such as amount_cents if the type has amountCents.
 */
final class PayloadLosses {
  private final Map<String, String> twins = new HashMap<>(); // the known name for an unknown one
  private String cutNumber;

  /** Notes a floating-point number that was read as an integer. */
  void addRounded(double number) {
    if (number != Math.rint(number)) {
      cutNumber = String.valueOf(number);
    }
  }

  /** The owner is an object or its class, and can be a nested one. */
  void addUnknown(Object owner, String name, Collection<?> known) {
    Class<?> type = owner instanceof Class<?> given ? given : owner.getClass();
    Stream.ofNullable(known)
        .flatMap(Collection::stream)
        .map(String::valueOf)
        .filter(one -> areTwins(one, name) && !isOptional(type, one))
        .forEach(one -> twins.put(name, one));
  }

  void report(Callable<Object> untypedPayload, Consumer<String> losses) throws Exception {
    if (cutNumber != null) {
      losses.accept(cutNumber + " is not a whole number");
    }
    Object payload = twins.isEmpty() ? null : untypedPayload.call();
    twins.forEach((unknown, known) -> {
      if (hasInstead(payload, unknown, known)) {
        losses.accept("it has the field " + unknown + " instead of " + known);
      }
    });
  }

  private static boolean areTwins(String one, String other) {
    return one.replace("_", "").equalsIgnoreCase(other.replace("_", ""));
  }

  private static boolean isOptional(Class<?> type, String name) {
    return Stream.of(type.getDeclaredFields())
        .anyMatch(field -> field.getType() == Optional.class && areTwins(field.getName(), name));
  }

  /** Reports whether an object at any depth has one field, and lacks the other. */
  private static boolean hasInstead(Object value, String unknown, String known) {
    if (value instanceof Map<?, ?> fields) {
      return (fields.containsKey(unknown) && !fields.containsKey(known))
          || hasInstead(fields.values(), unknown, known);
    }
    return value instanceof Collection<?> items
        && items.stream().anyMatch(item -> hasInstead(item, unknown, known));
  }
}
