package com.github.fastqueue;

import com.github.fastqueue.internal.ErrorAccess;
import com.github.fastqueue.internal.ErrorAccess.ErrorKind;

/** Lets the internal packages reach the package-private members of FastQueueException. */
final class ErrorBridge implements ErrorAccess {
  @Override
  public FastQueueException create(ErrorKind kind, String code, String detail) {
    return switch (kind) {
      case INVALID -> new FastQueueException.Invalid(code, detail);
      case AUTH -> new FastQueueException.Auth(code, detail);
      case NOT_FOUND -> new FastQueueException.NotFound(code, detail);
      case CONFLICT -> new FastQueueException.Conflict(code, detail);
      case QUEUE_FULL -> new FastQueueException.QueueFull(code, detail);
      case UNAVAILABLE -> new FastQueueException.Unavailable(code, detail);
      case OTHER -> new FastQueueException(code, detail);
    };
  }

  @Override
  public FastQueueException upgrade(String detail) {
    return new FastQueueException.Upgrade(detail);
  }

  @Override
  public FastQueueException waitTimeout(String what) {
    return new FastQueueException.WaitTimeout(what);
  }

  @Override
  public FastQueueException inDoubt(FastQueueException error, boolean isInDoubt) {
    return error.inDoubt(isInDoubt);
  }

  @Override
  public FastQueueException withStatus(FastQueueException error, int status) {
    return error.withStatus(status);
  }

  @Override
  public FastQueueException advise(FastQueueException error, String advice) {
    return error.advise(advice);
  }

  @Override
  public String detail(FastQueueException error) {
    return error.detail;
  }

  @Override
  public void setDetail(FastQueueException error, String detail) {
    error.detail = detail;
  }

  @Override
  public double retryAfter(FastQueueException error) {
    return error.retryAfter;
  }

  @Override
  public void setRetryAfter(FastQueueException error, double seconds) {
    error.retryAfter = seconds;
  }

  @Override
  public void setRequestId(FastQueueException error, String requestId) {
    error.requestId = requestId;
  }
}
