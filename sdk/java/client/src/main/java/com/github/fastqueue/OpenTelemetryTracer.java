package com.github.fastqueue;

import io.opentelemetry.api.OpenTelemetry;
import io.opentelemetry.api.trace.SpanBuilder;
import io.opentelemetry.api.trace.SpanKind;
import io.opentelemetry.api.trace.StatusCode;
import io.opentelemetry.api.trace.propagation.W3CTraceContextPropagator;
import io.opentelemetry.context.Context;
import io.opentelemetry.context.Scope;
import io.opentelemetry.context.propagation.TextMapGetter;
import java.util.Map;

/** Records the spans of the other libraries. Your application needs {@code opentelemetry-api}. */
public final class OpenTelemetryTracer implements Tracer {
  private static final TextMapGetter<Map<String, String>> ATTRIBUTES =
      new TextMapGetter<>() {
        @Override
        @SuppressWarnings("deprecation") // older versions of the API need it
        public Iterable<String> keys(Map<String, String> carrier) {
          return carrier.keySet();
        }

        @Override
        public String get(Map<String, String> carrier, String key) {
          return carrier.get(key);
        }
      };

  private final io.opentelemetry.api.trace.Tracer tracer;

  /** Creates a tracer for an instance, such as {@code GlobalOpenTelemetry.get()}. */
  public OpenTelemetryTracer(OpenTelemetry openTelemetry) {
    tracer = openTelemetry.getTracer("fastqueue");
  }

  @Override
  public Span send(String queue, int count, Map<String, String> carrier) {
    SpanBuilder builder = operation("send", queue).setSpanKind(SpanKind.PRODUCER);
    Span span =
        begin(count == 1 ? builder : builder.setAttribute("messaging.batch.message_count", count));
    inject(carrier);
    return span;
  }

  @Override
  public Span process(Job job) {
    Context parent =
        W3CTraceContextPropagator.getInstance()
            .extract(Context.root(), job.attributes(), ATTRIBUTES);
    return begin(
        operation("process", job.queue())
            .setSpanKind(SpanKind.CONSUMER)
            .setParent(parent)
            .setAttribute("messaging.message.id", job.id()));
  }

  @Override
  public Span step(Job job, String name) {
    return begin(
        builder("step " + name, job.queue())
            .setAttribute("messaging.message.id", job.id())
            .setAttribute("fastqueue.step.name", name));
  }

  @Override
  public void inject(Map<String, String> carrier) {
    W3CTraceContextPropagator.getInstance().inject(Context.current(), carrier, Map::put);
  }

  private SpanBuilder operation(String name, String queue) {
    return builder(name + " " + queue, queue)
        .setAttribute("messaging.operation.name", name)
        .setAttribute("messaging.operation.type", name);
  }

  private SpanBuilder builder(String name, String queue) {
    return tracer
        .spanBuilder(name)
        .setAttribute("messaging.system", "fastqueue")
        .setAttribute("messaging.destination.name", queue);
  }

  @SuppressWarnings("MustBeClosedChecker") // the end of the span closes the scope
  private static Span begin(SpanBuilder builder) {
    var span = builder.startSpan();
    Scope scope = span.makeCurrent();
    return error -> {
      scope.close();
      if (error != null) {
        String type =
            error instanceof FastQueueException known ? known.code() : error.getClass().getName();
        span.setAttribute("error.type", type)
            .setStatus(StatusCode.ERROR, type)
            .recordException(error);
      }
      span.end();
    };
  }
}
