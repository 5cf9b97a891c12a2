package com.github.fastqueue.internal.util;

import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/** Remembers what a client has logged, so that a busy queue does not repeat a line. */
public final class LogOnce {
  private static final int MAX_PER_KIND = 1000; // steps can have numbered names

  private final Map<String, Set<String>> keysByKind = new ConcurrentHashMap<>();

  public void warn(String kind, String key, String text) {
    if (isNew(kind, key)) {
      Log.warn(text);
    }
  }

  public boolean isNew(String kind, String key) {
    Set<String> logged = keysByKind.computeIfAbsent(kind, _ -> ConcurrentHashMap.newKeySet());
    return logged.size() < MAX_PER_KIND && logged.add(key);
  }
}
