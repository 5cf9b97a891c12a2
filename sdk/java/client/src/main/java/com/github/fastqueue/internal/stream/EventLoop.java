package com.github.fastqueue.internal.stream;

import com.github.fastqueue.internal.util.Clock;
import com.github.fastqueue.internal.util.Threads;
import java.util.PriorityQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.ThreadFactory;
import java.util.function.BiConsumer;
import java.util.function.Consumer;

/**
 * The thread of a worker that owns its streams. It keeps the JVM alive.
 *
 * <p>A worker that has lost a task to a full heap must end, or it would wait forever. So waiting
 * for tasks and reporting a crash need no memory. The JDK's executors need some, and can lose their
 * thread.
 */
public final class EventLoop implements Executor {
  private static final long FULL_HEAP_PAUSE_MILLIS = 100;

  private record Task(double due, long number, Runnable action) implements Comparable<Task> {
    @Override
    public int compareTo(Task other) {
      return due == other.due ? Long.compare(number, other.number) : Double.compare(due, other.due);
    }
  }

  private final ThreadFactory threads = Threads.factory("stream", false);
  private final Consumer<Throwable> end;

  // The monitor of the loop guards these fields.
  private final PriorityQueue<Task> tasks = new PriorityQueue<>();
  private long added;
  private Throwable failure;
  private boolean isClosed;

  /**
   * After a crash, the loop calls {@code end}, and repeats that call until it has enough memory.
   */
  public EventLoop(Consumer<Throwable> end) {
    this.end = end;
  }

  public void start() {
    threads.newThread(this::run).start();
  }

  @Override
  public void execute(Runnable task) {
    after(0, task);
  }

  public synchronized void after(double seconds, Runnable task) {
    if (isClosed) {
      return;
    }
    try {
      tasks.add(new Task(Clock.now() + seconds, added++, task));
      notifyAll();
    } catch (OutOfMemoryError e) {
      crash(e);
    }
  }

  @SuppressWarnings("FutureReturnValueIgnored")
  public // the callback reports its own error
  <T> void when(CompletableFuture<T> future, BiConsumer<T, Throwable> done) {
    future.whenComplete((value, error) -> {
      try {
        execute(() -> done.accept(value, error));
      } catch (Error e) {
        crash(e);
      }
    });
  }

  /** Wraps the task of another thread, so that an error in it ends the worker. */
  public Runnable guarded(Runnable task) {
    return () -> {
      try {
        task.run();
      } catch (Error e) {
        crash(e);
      }
    };
  }

  /** Drops the tasks that wait. Only the loop itself calls it. */
  public synchronized void close() {
    isClosed = true;
    tasks.clear();
  }

  private synchronized void crash(Throwable error) {
    failure = failure == null ? error : failure;
    notifyAll();
  }

  private void run() {
    try {
      for (Runnable task = next(); task != null; task = next()) {
        task.run();
      }
    } catch (Throwable error) {
      endAfter(error);
    }
  }

  /** Returns null when the loop is closed, and throws the error of a crash in another thread. */
  private synchronized Runnable next() throws Throwable {
    while (!isClosed) {
      if (failure != null) {
        throw failure;
      }
      double left = tasks.isEmpty() ? Clock.NEVER : tasks.element().due() - Clock.now();
      if (left <= 0) {
        return tasks.remove().action();
      }
      pause((long) Math.ceil(left * 1000));
    }
    return null;
  }

  private void endAfter(Throwable error) {
    while (true) {
      try {
        end.accept(error);
        return;
      } catch (VirtualMachineError e) {
        pause(FULL_HEAP_PAUSE_MILLIS);
      }
    }
  }

  @SuppressWarnings("WaitNotInLoop") // the callers have the loops
  private synchronized void pause(long millis) {
    try {
      wait(millis);
    } catch (InterruptedException ignored) {
      // Only the end of the worker ends its loop.
    }
  }
}
