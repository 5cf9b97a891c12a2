package com.github.fastqueue;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.function.BiConsumer;
import java.util.function.Consumer;

/** The thread of a worker that owns its streams. It keeps the JVM alive. */
@SuppressWarnings("FutureReturnValueIgnored") // each task reports its own error
final class Loop implements Executor {
  private final ScheduledThreadPoolExecutor executor =
      new ScheduledThreadPoolExecutor(
          1, Threads.factory("stream", false), new ThreadPoolExecutor.DiscardPolicy());
  private final Consumer<Throwable> crash;

  Loop(Consumer<Throwable> crash) {
    this.crash = crash;
  }

  @Override
  public void execute(Runnable task) {
    after(0, task);
  }

  void after(double seconds, Runnable task) {
    executor.schedule(
        () -> {
          try {
            task.run();
          } catch (RuntimeException | Error e) {
            crash.accept(e);
          }
        },
        Clock.nanos(seconds),
        TimeUnit.NANOSECONDS);
  }

  <T> void when(CompletableFuture<T> future, BiConsumer<T, Throwable> done) {
    future.whenComplete((value, error) -> execute(() -> done.accept(value, error)));
  }

  /** Drops the tasks that wait. Only the loop itself calls it. */
  void close() {
    executor.shutdownNow();
    boolean unused = Thread.interrupted();
  }
}
