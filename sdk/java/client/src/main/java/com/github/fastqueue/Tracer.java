package com.github.fastqueue;

import java.util.Map;

/**
 * Records sends, jobs and steps. A span begins and ends in the same thread, so it can be that
 * thread's current one. A trace travels in the attributes {@code traceparent} and {@code
 * tracestate}.
 */
public interface Tracer {
  /** Begins the span of a call that sends some jobs, and puts its context into the carrier. */
  Span send(String queue, int count, Map<String, String> carrier);

  /** Begins the span of one attempt. The context of its parent is in {@link Job#attributes}. */
  Span process(Job job);

  /** Begins the span of a step's function. The replay of a saved value has none. */
  Span step(Job job, String name);

  /** Puts the current context into the carrier, for a follow-up job or a child. */
  void inject(Map<String, String> carrier);

  /** An operation that is under way. */
  @FunctionalInterface
  interface Span {
    /** Ends it. The error is null after a success, a wait or a snooze. */
    void end(Throwable error);
  }
}
