package com.github.fastqueue.spring;

import org.springframework.boot.diagnostics.AbstractFailureAnalyzer;
import org.springframework.boot.diagnostics.FailureAnalysis;

/** A listener keeps the application from starting. The message says what to do. */
final class ListenerException extends IllegalStateException {
  ListenerException(String message, Throwable cause) {
    super(message, cause);
  }

  /** Lets Boot print the message instead of a stack trace. */
  static final class Analyzer extends AbstractFailureAnalyzer<ListenerException> {
    @Override
    protected FailureAnalysis analyze(Throwable failure, ListenerException cause) {
      return new FailureAnalysis(cause.getMessage(), null, cause);
    }
  }
}
