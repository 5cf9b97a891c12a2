package com.github.fastqueue;

import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import java.util.regex.Pattern;

/**
 * Warns once of each likely mistake in a program, unless FASTQUEUE_SILENCE lists its code. With
 * FASTQUEUE_STRICT=1, the mistake is an error each time. This class is for frameworks.
 */
public final class Mistakes {
  private static final int MAX_PER_CODE = 1000; // steps can have numbered names
  private static final Pattern LIBRARY =
      Pattern.compile("(com\\.github\\.fastqueue|org\\.springframework|java|jdk|sun)\\.");

  /** A correct program can get these, so they are only warnings in strict mode, too. */
  private static final Set<String> NEVER_ERRORS =
      Set.of("call_order", "call_items_changed", "pause_mixed_groups");

  private final Map<String, Set<String>> keysByCode = new ConcurrentHashMap<>();

  /** Warns once for each key, or for each calling line if that is null. Strict mode throws. */
  public void report(String code, String key, String text) {
    report(code, key, text, "", Mistakes::rethrow);
  }

  private void warn(String code, String key, String text, String origin) {
    if (!isSilenced(code) && isNew(code, key == null ? place(origin) : key)) {
      Log.warn(text + " [" + code + place(origin) + "]");
    }
  }

  /** {@code origin} is the place to name if the stack has only frames of libraries. */
  void report(
      String code, String key, String text, String origin, Consumer<RuntimeException> fail) {
    if (!isStrict() || NEVER_ERRORS.contains(code)) {
      warn(code, key, text, origin);
    } else if (!isSilenced(code)) {
      var error = new FastQueueException.Invalid(code, text + " [" + code + place(origin) + "]");
      error.isMistake = true;
      fail.accept(error);
    }
  }

  /** Reports whether strict mode is on. Only then may a check call the user's code again. */
  public static boolean isStrict() {
    return setting("strict").matches("(?i)1|true");
  }

  boolean isNew(String code, String key) {
    Set<String> logged = keysByCode.computeIfAbsent(code, unused -> ConcurrentHashMap.newKeySet());
    return logged.size() < MAX_PER_CODE && logged.add(key);
  }

  static boolean isSilenced(String code) {
    return List.of(setting("silence").split("[,\\s]+")).contains(code);
  }

  static boolean isStrictError(Throwable error) {
    return error instanceof FastQueueException known && known.isMistake;
  }

  /** Lets an error of strict mode pass a catch block that would make the job dead. */
  static void rethrow(Throwable error) {
    if (isStrictError(error)) {
      throw (FastQueueException) error;
    }
  }

  static String place(String fallback) {
    return StackWalker.getInstance()
        .walk(all -> all.filter(f -> !LIBRARY.matcher(f.getClassName()).lookingAt()).findFirst())
        .map(frame -> " at " + frame.getFileName() + ":" + frame.getLineNumber())
        .orElse(fallback);
  }

  private static String setting(String name) {
    String variable = "FASTQUEUE_" + name.toUpperCase(Locale.ROOT);
    return System.getProperty("fastqueue." + name, System.getenv().getOrDefault(variable, ""));
  }
}
