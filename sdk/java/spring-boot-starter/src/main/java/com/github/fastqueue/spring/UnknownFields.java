package com.github.fastqueue.spring;

import java.util.Collection;
import java.util.HashSet;
import java.util.Set;
import java.util.concurrent.Callable;

/**
 * Notices a payload of another kind. Boot's mapper ignores unknown fields, so a listener would get
 * an object with only nulls, and finish the job.
 */
final class UnknownFields {
  private final Class<?> type;
  private final Set<String> names = new HashSet<>();
  private Collection<?> known;

  UnknownFields(Class<?> type) {
    this.type = type;
  }

  /** The owner is an object or its class, and can be a nested one. */
  void add(Object owner, String name, Collection<?> knownToOwner) {
    boolean isType =
        owner instanceof Class<?> c ? type.isAssignableFrom(c) : type.isInstance(owner);
    if (isType && knownToOwner != null && !knownToOwner.isEmpty()) {
      names.add(name);
      known = knownToOwner;
    }
  }

  /** Throws if the payload has fields, and all of them are unknown. */
  void check(Callable<Set<?>> given) throws Exception {
    if (!names.isEmpty() && names.containsAll(given.call())) {
      throw new IllegalArgumentException("it has none of the fields " + known);
    }
  }
}
