package com.github.fastqueue.internal.run;

import com.github.fastqueue.internal.util.Causes;
import com.github.fastqueue.internal.util.Text;
import java.util.List;
import java.util.regex.Pattern;

/** Turns the exception of a job into the reason that the cluster stores. */
public final class FailureReason {
  static final int MAX_BYTES = 4096;

  /** The console sums up failures by such a name. */
  private static final Pattern SHORT_NAME = Pattern.compile("[a-z][a-z0-9_]*: ");

  private FailureReason() {}

  /** Returns the reason that a decision gives, or else the real error with its stack. */
  public static String describe(Throwable error) {
    if (error instanceof StepTimer.Expired) {
      return error.getMessage() + ": " + describe(error.getCause());
    }
    if (error instanceof ReplayGuard.CodeChanged) {
      return error.getMessage();
    }
    Throwable decision = Causes.decision(error);
    if (decision == null) {
      return withStack(error);
    }
    return decision.getMessage() == null && decision.getCause() != null
        ? withStack(decision.getCause())
        : Causes.text(decision);
  }

  static String shortened(String reason) {
    String text = Text.cut(reason, MAX_BYTES).strip();
    return text.isEmpty() ? "no reason" : text;
  }

  /** The real error is the first one with a short name, or else the innermost one with a text. */
  private static String withStack(Throwable error) {
    List<Throwable> chain = Causes.chain(error);
    Throwable real = error;
    for (Throwable one : chain) {
      real = Causes.text(one).isEmpty() ? real : one;
      if (SHORT_NAME.matcher(Causes.text(one)).lookingAt()) {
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
      if (reason.length() > MAX_BYTES
          || frame.getClassName().equals(HandlerRunner.class.getName())) {
        break;
      }
      reason.append("\n\tat ").append(frame);
    }
    return reason.toString();
  }

  private static String headline(Throwable error, int maxBytes) {
    return Text.cut(
        error.getClass().getSimpleName()
            + (Causes.text(error).isEmpty() ? "" : ": " + Causes.text(error)),
        maxBytes);
  }
}
