package com.github.fastqueue.internal.util;

import java.util.concurrent.ThreadFactory;

/** Creates the threads of the library. */
public final class Threads {
  private Threads() {}

  public static ThreadFactory factory(String name, boolean isDaemon) {
    ClassLoader loader = Thread.currentThread().getContextClassLoader();
    return task -> {
      var thread = new Thread(task, "fastqueue-" + name);
      thread.setDaemon(isDaemon);
      thread.setContextClassLoader(loader);
      return thread;
    };
  }

  public static Thread start(String name, Runnable task) {
    Thread thread = factory(name, true).newThread(task);
    thread.start();
    return thread;
  }
}
