package com.github.fastqueue.internal.worker;

import com.github.fastqueue.internal.run.HandlerRunner;
import com.github.fastqueue.internal.util.Clock;
import com.github.fastqueue.internal.util.Log;
import java.lang.reflect.Proxy;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;

/** Passes SIGTERM and SIGINT to a worker, and knows when the process was told to stop. */
public final class StopSignals {
  /** Seconds within which two signals are one, as when a wrapper passes on what its group got. */
  static final double ONE_STOP = 0.3;

  private static final AtomicBoolean IS_WATCHING = new AtomicBoolean();
  private static volatile double first = Clock.NEVER;

  private StopSignals() {}

  /** Reports whether the first stop signal has come within a second of a moment. */
  static boolean isNear(double moment) {
    return Math.abs(moment - first) <= 1;
  }

  /** Notes the signal also if the application handles it. */
  public static void watchShutdown() {
    if (!IS_WATCHING.getAndSet(true)) {
      onShutdown(StopSignals::note);
    }
  }

  /** Adds a shutdown hook, and returns what removes it. A job that calls System.exit is a crash. */
  public static Runnable onShutdown(Runnable action) {
    var hook =
        new Thread(
            () -> {
              if (Thread.getAllStackTraces().values().stream()
                  .noneMatch(StopSignals::isExitOfJob)) {
                action.run();
              }
            },
            "fastqueue-shutdown");
    unlessShuttingDown(() -> Runtime.getRuntime().addShutdownHook(hook));
    return () -> unlessShuttingDown(() -> Runtime.getRuntime().removeShutdownHook(hook));
  }

  /**
   * Calls stop for each signal, with true for a second one. Returns what restores the handlers. A
   * shutdown hook would end the JVM before the caller has closed what its jobs have used.
   */
  public static Runnable takeOver(Consumer<Boolean> stop) {
    try {
      Class<?> type = Class.forName("sun.misc.SignalHandler"); // javac warns of each direct use
      Object handler =
          Proxy.newProxyInstance(
              StopSignals.class.getClassLoader(),
              new Class<?>[] {type},
              (self, method, arguments) -> {
                stop.accept(Clock.now() - note() > ONE_STOP);
                return null;
              });
      Object term = handle("TERM", handler);
      Object interrupt = handle("INT", handler);
      return () -> {
        try {
          handle("TERM", term);
          handle("INT", interrupt);
          first = Clock.NEVER;
        } catch (ReflectiveOperationException e) {
          throw new IllegalStateException(e);
        }
      };
    } catch (ReflectiveOperationException e) {
      Log.warn("This JVM passes on no signals, so the worker cannot stop gracefully: " + e);
      return () -> {};
    }
  }

  private static synchronized double note() {
    first = Math.min(first, Clock.now());
    return first;
  }

  private static Object handle(String name, Object handler) throws ReflectiveOperationException {
    Class<?> signal = Class.forName("sun.misc.Signal");
    return signal
        .getMethod("handle", signal, Class.forName("sun.misc.SignalHandler"))
        .invoke(null, signal.getConstructor(String.class).newInstance(name), handler);
  }

  private static boolean isExitOfJob(StackTraceElement[] stack) {
    List<String> classes = Arrays.stream(stack).map(StackTraceElement::getClassName).toList();
    return classes.contains("java.lang.Shutdown")
        && classes.contains(HandlerRunner.class.getName());
  }

  private static void unlessShuttingDown(Runnable change) {
    try {
      change.run();
    } catch (IllegalStateException e) {
      Log.debug("The JVM is shutting down.");
    }
  }
}
