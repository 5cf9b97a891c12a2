package com.github.fastqueue.internal;

import com.github.fastqueue.FastQueueException;

/** Creates and changes a {@link FastQueueException}, which users can only read. */
public interface ErrorAccess {
  /** A subclass of FastQueueException. OTHER stands for that class itself. */
  enum ErrorKind {
    INVALID,
    AUTH,
    NOT_FOUND,
    CONFLICT,
    QUEUE_FULL,
    UNAVAILABLE,
    OTHER
  }

  FastQueueException create(ErrorKind kind, String code, String detail);

  FastQueueException upgrade(String detail);

  FastQueueException waitTimeout(String what);

  /** Sets whether the call may have had its effect, and returns the same error. */
  FastQueueException inDoubt(FastQueueException error, boolean isInDoubt);

  /** Sets the HTTP status, and returns the same error. */
  FastQueueException withStatus(FastQueueException error, int status);

  /** Adds a sentence to the detail, and returns the same error. */
  FastQueueException advise(FastQueueException error, String advice);

  /** Returns the message without its status, code and outcome. */
  String detail(FastQueueException error);

  void setDetail(FastQueueException error, String detail);

  /** Returns the seconds for which the response has asked the client to wait, or 0. */
  double retryAfter(FastQueueException error);

  void setRetryAfter(FastQueueException error, double seconds);

  void setRequestId(FastQueueException error, String requestId);
}
