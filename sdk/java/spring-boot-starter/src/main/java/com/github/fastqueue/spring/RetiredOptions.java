package com.github.fastqueue.spring;

/**
 * Checks the properties and attributes that applications can name, but that have only one value.
 */
final class RetiredOptions {
  private static final String UPGRADE_STEP =
      " no longer exists: remove the option, and see \"Upgrade from 0.7\" in docs/upgrading.md";

  private RetiredOptions() {}

  static void checkEdition(int edition) {
    if (edition == 1) {
      throw new IllegalArgumentException("edition 1" + UPGRADE_STEP);
    }
    if (edition != 2) {
      throw new IllegalArgumentException(
          "edition " + edition + " does not exist: remove the option");
    }
  }

  static void checkAppDefaults(boolean isOn) {
    if (!isOn) {
      throw new IllegalArgumentException("fastqueue.app-defaults=false" + UPGRADE_STEP);
    }
  }
}
