package com.github.fastqueue.internal.util;

import java.io.PrintWriter;
import java.io.StringWriter;
import java.lang.System.Logger.Level;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** Writes to the logger "fastqueue" of the JDK, which logging libraries can take over. */
public final class Log {
  private static final System.Logger LOGGER = System.getLogger("fastqueue");
  private static final Pattern UNSAFE =
      Pattern.compile("[\\p{Cc}\\p{Zl}\\p{Zp}\\u061c\\u200e\\u200f\\u202a-\\u202e\\u2066-\\u2069]");

  private Log() {}

  public static void write(Level level, String text) {
    LOGGER.log(level, escape(text));
  }

  public static void debug(String text) {
    write(Level.DEBUG, text);
  }

  public static void info(String text) {
    write(Level.INFO, text);
  }

  public static void warn(String text) {
    write(Level.WARNING, text);
  }

  public static void error(String text) {
    write(Level.ERROR, text);
  }

  /** A logger prints an error as it is, so one with an unsafe message becomes part of the text. */
  public static void error(String text, Throwable error) {
    try {
      if (Causes.chain(error).stream().allMatch(Log::isSafe)) {
        LOGGER.log(Level.ERROR, escape(text), error);
        return;
      }
      var stack = new StringWriter();
      error.printStackTrace(new PrintWriter(stack));
      error(text + "\n" + stack.toString().strip());
    } catch (RuntimeException broken) { // such as a getMessage that throws
      error(text + ": " + error.getClass().getName());
    }
  }

  /** Keeps the text of a producer from controlling a terminal, or from forging a log record. */
  public static String escape(String text) {
    return UNSAFE
        .matcher(text)
        .replaceAll(found ->
            switch (found.group()) {
              case "\n" -> "\n    ";
              case "\t" -> "\t";
              default -> "\\\\u%04x".formatted((int) found.group().charAt(0));
            });
  }

  private static boolean isSafe(Throwable error) {
    return Stream.concat(Stream.of(error), Stream.of(error.getSuppressed()))
        .noneMatch(one -> UNSAFE.matcher(one.toString()).find());
  }
}
