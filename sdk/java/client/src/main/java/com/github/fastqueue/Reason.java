package com.github.fastqueue;

import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.regex.Pattern;

/** Reads the exception of a job, with its causes. */
final class Reason {
  static final int MAX_BYTES = 4096;

  private static final int MAX_CAUSES = 30;

  /** The console sums up failures by such a name. */
  private static final Pattern SHORT_NAME = Pattern.compile("[a-z][a-z0-9_]*: ");

  private Reason() {}

  /** Returns an error and its causes, which can form a circle. */
  static List<Throwable> chain(Throwable error) {
    var chain = new ArrayList<Throwable>();
    for (Throwable one = error;
        one != null && !chain.contains(one) && chain.size() < MAX_CAUSES;
        one = one.getCause()) {
      chain.add(one);
    }
    return chain;
  }

  /** Returns the GiveUp or RetryAfter with which a job has chosen its end, or null. */
  static Throwable decision(Throwable error) {
    return chain(error).stream()
        .filter(one -> one instanceof GiveUp || one instanceof RetryAfter)
        .findFirst()
        .orElse(null);
  }

  /** Returns each RetryAfter with a pause among an error, its causes and its suppressed errors. */
  static List<RetryAfter> pauses(Throwable error) {
    var all = new ArrayList<>(chain(error));
    var pauses = new ArrayList<RetryAfter>();
    for (int i = 0; i < all.size(); i++) {
      for (Throwable suppressed : all.get(i).getSuppressed()) {
        chain(suppressed).stream().filter(one -> !all.contains(one)).forEach(all::add);
      }
      if (all.get(i) instanceof RetryAfter retry && retry.pauseScope != null) {
        pauses.add(retry);
      }
    }
    return pauses;
  }

  static boolean isSnooze(Throwable error) {
    return error != null && decision(error) instanceof RetryAfter retry && retry.isSnooze();
  }

  /** Returns the text of an error, or else its class. */
  static String message(Throwable error) {
    return text(error).isEmpty() ? error.getClass().getSimpleName() : text(error);
  }

  /** Returns the reason that a decision gives, or else the real error with its stack. */
  static String describe(Throwable error) {
    if (error instanceof StepTimer.Expired) {
      return error.getMessage() + ": " + describe(error.getCause());
    }
    if (error instanceof ReplayGuard.CodeChanged) {
      return error.getMessage();
    }
    Throwable decision = decision(error);
    if (decision == null) {
      return withStack(error);
    }
    return decision.getMessage() == null && decision.getCause() != null
        ? withStack(decision.getCause())
        : text(decision);
  }

  static String shortened(String reason) {
    String text = Text.cut(reason, MAX_BYTES).strip();
    return text.isEmpty() ? "no reason" : text;
  }

  /** The real error is the first one with a short name, or else the innermost one with a text. */
  private static String withStack(Throwable error) {
    List<Throwable> chain = chain(error);
    Throwable real = error;
    for (Throwable one : chain) {
      real = text(one).isEmpty() ? real : one;
      if (SHORT_NAME.matcher(text(one)).lookingAt()) {
        break;
      }
    }
    var reason = new StringBuilder(headline(real, 1000));
    int position = chain.indexOf(real);
    for (int i = Math.max(position - 2, 0); i < Math.min(position + 3, chain.size()); i++) {
      if (i != position) {
        reason
            .append(i < position ? "\nthrown as " : "\ncaused by ")
            .append(headline(chain.get(i), 250));
      }
    }
    for (StackTraceElement frame : real.getStackTrace()) {
      if (reason.length() > MAX_BYTES || frame.getClassName().equals(Handling.class.getName())) {
        break;
      }
      reason.append("\n\tat ").append(frame);
    }
    return reason.toString();
  }

  private static String headline(Throwable error, int maxBytes) {
    return Text.cut(
        error.getClass().getSimpleName() + (text(error).isEmpty() ? "" : ": " + text(error)),
        maxBytes);
  }

  private static String text(Throwable error) {
    try {
      return Objects.toString(error.getMessage(), "");
    } catch (RuntimeException broken) {
      return "";
    }
  }
}
