package com.github.fastqueue;

import com.github.fastqueue.internal.util.Checks;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.stream.Stream;

/** The options of {@link JobHandle#retryWith}. */
public final class RetryOptions {
  final Map<String, Object> fields = new LinkedHashMap<>();

  RetryOptions() {}

  /** Names steps that run again, or calls whose failed children run again. */
  public RetryOptions redo(String... names) {
    return put("Redo", names);
  }

  /** Names calls whose children all run again, also the successful ones. */
  public RetryOptions redoCalls(String... names) {
    return put("RedoCalls", names);
  }

  /** Keeps a signal that has made the job dead, so that corrected code can read it. */
  public RetryOptions keepSignals() {
    fields.put("KeepSignals", true);
    return this;
  }

  /** Retries although that may repeat or undo work, as when a newer job has the key. */
  public RetryOptions force() {
    fields.put("Force", true);
    return this;
  }

  private RetryOptions put(String field, String[] names) {
    if (names.length > 0) {
      fields.put(
          field, Stream.of(names).map(name -> Checks.shortText("name in redo", name)).toList());
    }
    return this;
  }
}
