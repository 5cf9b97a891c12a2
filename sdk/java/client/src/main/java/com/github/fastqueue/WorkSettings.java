package com.github.fastqueue;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ThreadFactory;
import java.util.function.Consumer;

/** The values of the {@link WorkOptions} of one queue, with their defaults. */
final class WorkSettings {
  int concurrency; // 0: the default
  int visibility = 30; // seconds, like the next two
  double timeLimit = Clock.NEVER;
  double drainTime = 30;
  boolean untilEmpty;
  boolean keepSlot;
  volatile boolean byGroup;
  Framework framework; // or null
  ThreadFactory threadFactory;
  Runnable beforeStep = () -> {};
  Middleware aroundStep = (job, next) -> next.call();
  Consumer<Runnable> afterFollowUp = drop -> {};
  final List<Middleware> middleware = new ArrayList<>();
}
