package com.github.fastqueue.internal.util;

import static com.github.fastqueue.internal.Access.JOBS;

import com.github.fastqueue.GiveUp;
import com.github.fastqueue.InTransactionException;
import com.github.fastqueue.RetryAfter;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;

/** Reads an exception together with its causes. */
public final class Causes {
  private static final int MAX_CAUSES = 30;

  private Causes() {}

  /** Returns an error and its causes, which can form a circle. */
  public static List<Throwable> chain(Throwable error) {
    var chain = new ArrayList<Throwable>();
    for (Throwable one = error;
        one != null && !chain.contains(one) && chain.size() < MAX_CAUSES;
        one = one.getCause()) {
      chain.add(one);
    }
    return chain;
  }

  /** Returns the GiveUp or RetryAfter with which a job has chosen its end, or null. */
  public static Throwable decision(Throwable error) {
    return chain(error).stream()
        .filter(one -> one instanceof GiveUp || one instanceof RetryAfter)
        .findFirst()
        .orElse(null);
  }

  /** Returns each RetryAfter with a pause among an error, its causes and its suppressed errors. */
  public static List<RetryAfter> pauses(Throwable error) {
    var all = new ArrayList<>(chain(error));
    var pauses = new ArrayList<RetryAfter>();
    for (int i = 0; i < all.size(); i++) {
      for (Throwable suppressed : all.get(i).getSuppressed()) {
        chain(suppressed).stream().filter(one -> !all.contains(one)).forEach(all::add);
      }
      if (all.get(i) instanceof RetryAfter retry && JOBS.pauseScope(retry) != null) {
        pauses.add(retry);
      }
    }
    return pauses;
  }

  public static boolean isSnooze(Throwable error) {
    return error != null && decision(error) instanceof RetryAfter retry && JOBS.isSnooze(retry);
  }

  /** Returns the death of a job whose error has an InTransactionException as a cause, or null. */
  public static GiveUp deathInTransaction(Throwable error) {
    return chain(error).stream()
        .filter(InTransactionException.class::isInstance)
        .map(found -> JOBS.fromLibrary(new GiveUp(found)))
        .findFirst()
        .orElse(null);
  }

  /** Returns the text of an error, or else its class. */
  public static String message(Throwable error) {
    return text(error).isEmpty() ? error.getClass().getSimpleName() : text(error);
  }

  /** Returns the message of an error, or the empty text. It never throws. */
  public static String text(Throwable error) {
    try {
      return Objects.toString(error.getMessage(), "");
    } catch (RuntimeException broken) {
      return "";
    }
  }
}
