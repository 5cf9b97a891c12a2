package com.github.fastqueue;

import java.lang.reflect.Type;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/** Tells a sender once for each type and field that a value arrives changed. */
final class ChangeWarnings {
  private static final int MAX_PER_TYPE = 5; // a path can contain the keys of a map

  private final Map<String, Set<String>> reported = new ConcurrentHashMap<>();

  void changed(Type type, String path, String advice) {
    if (isNew(type, path)) {
      Log.warn(
          "A value of %s arrives changed at %s. %s".formatted(type.getTypeName(), path, advice));
    }
  }

  void unreadable(Type type, Throwable error) {
    if (isNew(type, "")) {
      String why = Reason.message(error).lines().findFirst().orElse("");
      Log.warn(
          "A value of %s is sent, but a Java worker could not read it as that type: %s"
              .formatted(type.getTypeName(), why));
    }
  }

  private boolean isNew(Type type, String path) {
    Set<String> paths =
        reported.computeIfAbsent(type.getTypeName(), name -> ConcurrentHashMap.newKeySet());
    return paths.size() < MAX_PER_TYPE && paths.add(path);
  }
}
