package com.github.fastqueue.internal.worker;

import com.github.fastqueue.internal.util.Text;

/** Builds the name of a process for operators, such as "payments-1/4711@v1.2.3". */
final class WorkerName {
  private static final int MAX_BYTES = 128; // the most that a node accepts
  private static final int MAX_HOST_BYTES = 100;
  private static final int MAX_RELEASE_BYTES = 40; // a full Git hash

  private WorkerName() {}

  static String of(String host, long pid, String release) {
    String printable = release.replaceAll("[\\p{Cc}\\p{Cs}\\x{FFFD}]", "").strip();
    String suffix = "/" + pid;
    if (!printable.isEmpty()) {
      // The names of images differ in their ends.
      suffix += "@" + reversed(Text.cut(reversed(printable), MAX_RELEASE_BYTES));
    }
    return Text.cut(host, Math.min(MAX_HOST_BYTES, MAX_BYTES - Text.size(suffix))) + suffix;
  }

  private static String reversed(String text) {
    return new StringBuilder(text).reverse().toString();
  }
}
