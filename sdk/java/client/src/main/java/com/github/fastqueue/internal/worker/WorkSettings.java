package com.github.fastqueue.internal.worker;

import com.github.fastqueue.Framework;
import com.github.fastqueue.Middleware;
import com.github.fastqueue.WorkOptions;
import com.github.fastqueue.internal.util.Clock;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ThreadFactory;
import java.util.function.Consumer;

/** The values of the {@link WorkOptions} of one queue, with their defaults. */
public final class WorkSettings {
  public int concurrency; // 0: the default
  public int visibility = 30; // seconds, like the next two
  public double timeLimit = Clock.NEVER;
  public double drainTime = 30;
  public boolean untilEmpty;
  public boolean keepSlot;
  public volatile boolean byGroup;
  public Framework framework; // or null
  public ThreadFactory threadFactory;
  public Runnable beforeStep = () -> {};
  public Middleware aroundStep = (job, next) -> next.call();
  public Consumer<Runnable> afterFollowUp = drop -> {};
  public final List<Middleware> middleware = new ArrayList<>();
}
