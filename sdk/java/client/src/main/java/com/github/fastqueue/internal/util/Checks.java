package com.github.fastqueue.internal.util;

import java.time.Duration;
import java.util.regex.Pattern;

/** Checks the arguments of public methods. */
public final class Checks {
  private static final Pattern NAME = Pattern.compile("(?!\\.+$)[A-Za-z0-9_.-]{1,80}");

  private Checks() {}

  public static String name(String kind, String name) {
    if (name == null || !NAME.matcher(name).matches()) {
      throw Errors.invalid(
          "The name of a "
              + kind
              + " has 1 to 80 letters, digits, \"-\", \"_\" and \".\", but is \""
              + name
              + "\".");
    }
    return name;
  }

  public static String shortText(String what, String text) {
    int size = text == null ? 0 : Text.checkedSize(what, text);
    if (size < 1 || size > 128) {
      throw Errors.invalid("The " + what + " must have 1 to 128 bytes, but has " + size + ".");
    }
    return text;
  }

  public static String notEmpty(String what, String text) {
    if (text == null || Text.checkedSize(what, text) == 0) {
      throw Errors.invalid("The " + what + " must not be null or empty.");
    }
    return text;
  }

  public static int range(String what, long value, int least, int most) {
    if (value < least || value > most) {
      throw Errors.invalid(
          what + " must be from " + least + " to " + most + ", but is " + value + ".");
    }
    return (int) value;
  }

  public static double seconds(String what, Duration time) {
    if (time == null || time.isNegative()) {
      throw Errors.invalid(what + " must be a duration from 0, but is " + time + ".");
    }
    return time.toSeconds() + time.toNanosPart() / 1e9;
  }

  public static long wholeSeconds(String what, Duration time) {
    return (long) Math.ceil(seconds(what, time));
  }
}
