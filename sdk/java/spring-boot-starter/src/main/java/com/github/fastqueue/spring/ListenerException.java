package com.github.fastqueue.spring;

import com.github.fastqueue.FastQueueException;
import org.springframework.boot.diagnostics.AbstractFailureAnalyzer;
import org.springframework.boot.diagnostics.FailureAnalysis;

/** A listener keeps the application from starting. The message says what to do. */
final class ListenerException extends IllegalStateException {
  ListenerException(String message, Throwable cause) {
    super(message, cause);
  }

  /** Explains why the cluster does not let listeners start. */
  static ListenerException of(String subject, String queue, Throwable cause) {
    String advice = "";
    if (cause instanceof FastQueueException.Auth) {
      advice =
          "\nCheck fastqueue.api-key. A listener needs the right \"receive "
              + queue
              + "\", and \"manage\" to create its queue or to have a schedule.";
    } else if (cause instanceof FastQueueException.Unavailable) {
      advice = "\nCheck fastqueue.url, or wait longer with fastqueue.retry-timeout.";
    }
    return new ListenerException(subject + ": " + cause.getMessage() + advice, cause);
  }

  /** Lets Boot print the message instead of a stack trace. */
  static final class Analyzer extends AbstractFailureAnalyzer<ListenerException> {
    @Override
    protected FailureAnalysis analyze(Throwable failure, ListenerException cause) {
      return new FailureAnalysis(cause.getMessage(), null, cause);
    }
  }
}
