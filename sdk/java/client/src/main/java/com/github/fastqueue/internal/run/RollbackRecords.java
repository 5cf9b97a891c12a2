package com.github.fastqueue.internal.run;

import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/** What a run knows about the compensations and the commit of its job. Threads can share it. */
public final class RollbackRecords {
  /** The names of the steps and calls that have saved a compensation. */
  final Set<String> compensated = ConcurrentHashMap.newKeySet();

  /** The name of the commit that has begun, and has not given up, or null. */
  volatile String commit;

  private final Map<String, RollbackOptions> declared = new HashMap<>();

  /** Notes the options that the handler gives a step or call, and returns them. */
  synchronized RollbackOptions declare(String name, RollbackOptions options) {
    declared.putIfAbsent(name, options);
    return options;
  }

  /** Returns null if the run has not got to that step or call. */
  public synchronized RollbackOptions declared(String name) {
    return declared.get(name);
  }

  /** Returns how many records the options of a step or call add to the job. */
  int missing(String name, RollbackOptions options) {
    int compensations = options.onRollback != null && !compensated.contains(name) ? 1 : 0;
    return compensations + (options.commits && !name.equals(commit) ? 1 : 0);
  }

  void add(String name, RollbackOptions options) {
    if (options.onRollback != null) {
      compensated.add(name);
    }
    if (options.commits) {
      commit = name;
    }
  }

  boolean canRollBack() {
    return !compensated.isEmpty() && commit == null;
  }
}
