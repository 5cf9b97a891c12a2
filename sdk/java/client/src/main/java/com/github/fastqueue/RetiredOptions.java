package com.github.fastqueue;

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
}
