package com.github.fastqueue;

import java.util.List;
import java.util.Map;

/** Checks the options that programs can name, but that have only one value. */
final class RetiredOptions {
  private static final String UPGRADE_STEP =
      " no longer exists: remove the option, and see \"Upgrade from 0.7\" in docs/upgrading.md.";

  private RetiredOptions() {}

  static void checkEdition(int edition) {
    if (edition == 1) {
      throw Errors.invalid("edition 1" + UPGRADE_STEP);
    }
    if (edition != 2) {
      throw Errors.invalid("edition " + edition + " does not exist: remove the option.");
    }
  }

  static void checkSwitch(String name, boolean isOn) {
    if (!isOn) {
      throw Errors.invalid(name + "(false)" + UPGRADE_STEP);
    }
  }

  /** A program that has silenced one of these would otherwise fail only when it gets there. */
  static void checkSilence(Map<String, String> env) {
    String codes = System.getProperty("fastqueue.silence", env.get("FASTQUEUE_SILENCE"));
    for (String code : List.of("send_in_transaction", "swallowed_retry")) {
      if (codes != null && codes.contains(code)) {
        throw Errors.invalid(
            code + " is now always an error, and FASTQUEUE_SILENCE" + UPGRADE_STEP);
      }
    }
  }
}
