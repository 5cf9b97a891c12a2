package com.github.fastqueue.internal.http;

import com.github.fastqueue.internal.util.Fields;
import com.github.fastqueue.internal.util.Log;
import java.util.Set;

/** Logs the warnings in the response to a write. */
public final class NodeWarnings {
  /** These are logged each time, because someone may have to repair each job. */
  private static final Set<String> FOR_EACH_JOB =
      Set.of(
          "unread_signals",
          "sends_dropped",
          "already_stopped",
          "stop_after_commit",
          "stop_ignored");

  private NodeWarnings() {}

  public static boolean isStop(Fields warning) {
    return warning.text("Code").equals("job_stopped");
  }

  public static void log(ClientSettings settings, String queue, String job, Fields response) {
    for (Fields warning : response.list("Warnings")) {
      String code = warning.text("Code");
      String names = warning.has("Names") ? " " + warning.texts("Names") : "";
      String text =
          "Job %s in %s: %s%s: %s".formatted(job, queue, code, names, warning.text("Detail"));
      if (!isStop(warning) && (FOR_EACH_JOB.contains(code) || settings.once.isNew(code, queue))) {
        Log.warn(text);
      }
    }
  }
}
