package com.github.fastqueue;

import java.util.concurrent.ThreadFactory;

/** Creates the threads of the library. */
final class Threads {
  private Threads() {}

  static ThreadFactory factory(String name, boolean isDaemon) {
    ClassLoader loader = Thread.currentThread().getContextClassLoader();
    return task -> {
      var thread = new Thread(task, "fastqueue-" + name);
      thread.setDaemon(isDaemon);
      thread.setContextClassLoader(loader);
      return thread;
    };
  }

  static Thread start(String name, Runnable task) {
    Thread thread = factory(name, true).newThread(task);
    thread.start();
    return thread;
  }
}
