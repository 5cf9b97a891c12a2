package com.github.fastqueue.internal.http;

import com.github.fastqueue.Job;
import com.github.fastqueue.Tracer;
import com.github.fastqueue.internal.util.Causes;
import com.github.fastqueue.internal.util.Log;
import java.util.HashMap;
import java.util.List;
import java.util.function.Function;
import java.util.function.Supplier;

/**
 * Calls the tracer of a client, if it has one. An error of the tracer never fails a send or a job.
 */
public final class Tracing {
  private static final int LARGEST_CONTEXT = 600; // bytes
  private static final Tracer.Span NONE = error -> {};

  private final Tracer tracer;

  Tracing(Tracer tracer) {
    this.tracer = tracer;
  }

  public <T> T send(String queue, List<OutgoingMessage> messages, Supplier<T> sending) {
    var carrier = new HashMap<String, String>();
    Tracer.Span span = begin(t -> t.send(queue, messages.size(), carrier));
    messages.forEach(message -> message.trace(carrier));
    Throwable failure = null;
    try {
      return sending.get();
    } catch (RuntimeException | Error e) {
      failure = e;
      throw e;
    } finally {
      span.end(failure);
    }
  }

  public Tracer.Span process(Job job) {
    return begin(t -> t.process(job));
  }

  public Tracer.Span step(Job job, String name) {
    return begin(t -> t.step(job, name));
  }

  /** Adds the current context to messages that must fit into one request. */
  public void inject(List<OutgoingMessage> messages) {
    if (tracer != null
        && messages.stream().mapToLong(m -> m.size() + LARGEST_CONTEXT).sum()
            <= OutgoingMessage.MAX_BYTES) {
      var carrier = new HashMap<String, String>();
      guarded(() -> tracer.inject(carrier));
      messages.forEach(message -> message.trace(carrier));
    }
  }

  private Tracer.Span begin(Function<Tracer, Tracer.Span> start) {
    if (tracer == null) {
      return NONE;
    }
    Tracer.Span[] span = {NONE};
    guarded(() -> span[0] = start.apply(tracer));
    return error -> guarded(() -> span[0].end(Causes.isSnooze(error) ? null : error));
  }

  private static void guarded(Runnable call) {
    try {
      call.run();
    } catch (RuntimeException e) {
      Log.error("The tracer has failed", e);
    }
  }
}
