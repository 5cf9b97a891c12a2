package com.github.fastqueue;

import java.lang.System.Logger.Level;

/** Writes to the logger "fastqueue" of the JDK, which logging libraries can take over. */
final class Log {
  private static final System.Logger LOGGER = System.getLogger("fastqueue");

  private Log() {}

  static void debug(String text) {
    LOGGER.log(Level.DEBUG, text);
  }

  static void info(String text) {
    LOGGER.log(Level.INFO, text);
  }

  static void warn(String text) {
    LOGGER.log(Level.WARNING, text);
  }

  static void error(String text) {
    LOGGER.log(Level.ERROR, text);
  }

  static void error(String text, Throwable error) {
    try {
      LOGGER.log(Level.ERROR, text, error);
    } catch (RuntimeException broken) { // such as a getMessage that throws
      LOGGER.log(Level.ERROR, text + ": " + error.getClass().getName());
    }
  }
}
