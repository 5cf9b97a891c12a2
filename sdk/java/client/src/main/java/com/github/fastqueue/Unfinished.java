package com.github.fastqueue;

import java.util.Arrays;
import java.util.Set;

/** Recognizes values that only stand for work, which a handler or step must not return. */
final class Unfinished extends ClassValue<Boolean> {
  static final String PROBLEM =
      " has returned a future or a publisher, whose work may not be done. Wait for it with join() or block().";

  private static final Set<String> INTERFACES =
      Set.of(
          "java.util.concurrent.Future",
          "java.util.concurrent.CompletionStage",
          "java.util.concurrent.Flow$Publisher",
          "org.reactivestreams.Publisher");
  private static final Unfinished CLASSES = new Unfinished();

  private Unfinished() {}

  static boolean is(Object value) {
    return value != null && CLASSES.get(value.getClass());
  }

  @Override
  protected Boolean computeValue(Class<?> type) {
    return INTERFACES.contains(type.getName())
        || Arrays.stream(type.getInterfaces()).anyMatch(this::get)
        || (type.getSuperclass() != null && get(type.getSuperclass()));
  }
}
