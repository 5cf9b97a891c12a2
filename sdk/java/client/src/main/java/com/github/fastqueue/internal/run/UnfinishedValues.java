package com.github.fastqueue.internal.run;

import com.github.fastqueue.internal.codec.Containers;
import java.util.Arrays;
import java.util.List;
import java.util.Set;
import java.util.concurrent.Future;

/**
 * Recognizes values that stand for open or failed work, which a handler or step must not return.
 */
final class UnfinishedValues extends ClassValue<Boolean> {
  /** The text of their failures begins with "Failure(". */
  private static final Set<String> OUTCOMES =
      Set.of("io.vavr.control.Try$Failure", "kotlin.Result", "kotlin.Result$Failure");

  private static final Set<String> INTERFACES =
      Set.of(
          "java.util.concurrent.Future",
          "java.util.concurrent.CompletionStage",
          "java.util.concurrent.Flow$Publisher",
          "java.util.stream.BaseStream",
          "kotlin.sequences.Sequence",
          "kotlinx.coroutines.Job",
          "kotlinx.coroutines.flow.Flow",
          "org.reactivestreams.Publisher");
  private static final int SEARCHED_LEVELS = 3;
  private static final UnfinishedValues CLASSES = new UnfinishedValues();

  private UnfinishedValues() {}

  /** Returns the rest of a sentence about the handler or step, or null for a proper value. */
  static String problem(Object value) {
    if (value == null) {
      return null;
    }
    if (OUTCOMES.contains(value.getClass().getName()) && value.toString().startsWith("Failure(")) {
      return " has returned " + value + ". Throw the error instead, with get() or getOrThrow().";
    }
    return CLASSES.get(value.getClass()) || hasOpenWork(value)
        ? " has returned a future, publisher, stream or lambda, whose work may not be done."
            + " Wait for it with join() or block(), or run it."
        : null;
  }

  /** Reports whether a value is open work, or has some in a collection, map, array or Optional. */
  private static boolean hasOpenWork(Object value) {
    try {
      return hasOpenWork(value, SEARCHED_LEVELS);
    } catch (RuntimeException e) {
      return false; // such as a list that another thread changes
    }
  }

  private static boolean hasOpenWork(Object value, int levels) {
    if (value instanceof Future<?> future) {
      return !future.isDone();
    }
    if (value == null || CLASSES.get(value.getClass())) {
      return value != null;
    }
    for (Object item : levels == 0 ? List.of() : Containers.items(value)) {
      if (hasOpenWork(item, levels - 1)) {
        return true;
      }
    }
    return false;
  }

  @Override
  protected Boolean computeValue(Class<?> type) {
    return type.isSynthetic() // a lambda
        || INTERFACES.contains(type.getName())
        || Arrays.stream(type.getInterfaces()).anyMatch(this::get)
        || (type.getSuperclass() != null && get(type.getSuperclass()));
  }
}
