package com.github.fastqueue;

import java.util.LinkedHashMap;
import java.util.Map;

/** The options of {@link JobHandle#cancelWith}. */
public final class CancelOptions {
  final Map<String, Object> fields = new LinkedHashMap<>();

  CancelOptions() {}

  /** Cancels a job that holds compensations, and drops them. To send them, stop the job instead. */
  public CancelOptions force() {
    fields.put("Force", true);
    return this;
  }

  /** Starts a new job with the sends of {@code IfExists.SIGNAL} that this job has not read. */
  public CancelOptions keepSignals() {
    fields.put("KeepSignals", true);
    return this;
  }
}
