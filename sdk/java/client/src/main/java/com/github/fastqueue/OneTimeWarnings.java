package com.github.fastqueue;

import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/** Logs each warning once, for mistakes that every job of a queue would repeat. */
final class OneTimeWarnings {
  private static final int MAX_TEXTS = 1000;

  private final Set<String> logged = ConcurrentHashMap.newKeySet();

  void warn(String text) {
    if (logged.size() < MAX_TEXTS && logged.add(text)) {
      Log.warn(text);
    }
  }
}
