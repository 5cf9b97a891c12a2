package com.github.fastqueue.internal.run;

import com.github.fastqueue.internal.util.Text;

/** The limits of a job's step records, and what a handler can do about them. */
final class StepLimits {
  static final String FEWER_CHILDREN =
      "Put several items into one child, let children make calls in turn, or use a set";

  private static final int MAX_ENTRIES = 1000;
  private static final int MAX_DEAD_LETTER_ENTRIES = 1100;

  private StepLimits() {}

  static int maxEntries(JobRun job) {
    return hasExtraRoom(job) ? MAX_DEAD_LETTER_ENTRIES : MAX_ENTRIES;
  }

  static String tooManyEntries(JobRun job, String noun, String name, int sum) {
    String loop = "Continue a long loop with job.restart";
    String remedy = noun.equals("call") ? FEWER_CHILDREN + ". " + loop : loop;
    return "with %s \"%s\", the job would have %s entries, and the limit is %s. %s"
        .formatted(noun, name, sum, maxEntries(job), remedy);
  }

  /** Explains the reason "result_too_large" of a child. */
  static String resultTooLarge(JobRun job) {
    long bytes =
        job.message.list("Steps").stream()
            .filter(entry -> !entry.text("Kind").equals("signal"))
            .mapToLong(
                entry -> Text.size(entry.text("Name") + entry.text("Value") + entry.text("Error")))
            .sum();
    return (". The job's step records have %s bytes without this result, and the limit is %s."
            + " Store results elsewhere, and return their addresses")
        .formatted(bytes, hasExtraRoom(job) ? "1.25 MiB" : "1 MiB");
  }

  private static boolean hasExtraRoom(JobRun job) {
    return job.diedIn().isPresent();
  }
}
