// Package otelfastqueue traces the sends, jobs and steps of FastQueue's Go client with OpenTelemetry.
//
//	c, err := client.New(client.Config{URLs: urls, APIKey: key, Tracer: otelfastqueue.NewTracer(nil)})
//
// The tracer ignores the global propagator. It always uses the message attributes traceparent and tracestate. docs/console.md in
// the repository describes the spans and their limits.
package otelfastqueue

import (
	"context"
	"errors"
	"fmt"

	"go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/propagation"
	"go.opentelemetry.io/otel/trace"

	"github.com/fastqueue/fastqueue/client"
)

const messageID = attribute.Key("messaging.message.id")

// NewTracer returns the value for client.Config.Tracer. A nil provider means the global one.
func NewTracer(provider trace.TracerProvider) client.Tracer {
	if provider == nil {
		provider = otel.GetTracerProvider()
	}
	return tracer{provider.Tracer("github.com/fastqueue/fastqueue/sdk/go/otelfastqueue")}
}

type tracer struct{ spans trace.Tracer }

// StartSend implements client.Tracer.
func (t tracer) StartSend(ctx context.Context, queue string, batchSize int) (map[string]string, func(string, error)) {
	attributes := describe("send", queue)
	if batchSize > 0 {
		attributes = append(attributes, attribute.Int("messaging.batch.message_count", batchSize))
	}
	ctx, span := t.spans.Start(ctx, "send "+queue, trace.WithSpanKind(trace.SpanKindProducer), trace.WithAttributes(attributes...))
	return inject(ctx), func(id string, err error) {
		if id != "" {
			span.SetAttributes(messageID.String(id))
		}
		end(span, err)
	}
}

// StartJob implements client.Tracer.
func (t tracer) StartJob(ctx context.Context, queue string, d client.Delivery) (context.Context, map[string]string, func(error)) {
	ctx = trace.ContextWithSpanContext(ctx, trace.SpanContext{}) // a span around Work must not collect all jobs without a trace context
	ctx = propagation.TraceContext{}.Extract(ctx, propagation.MapCarrier{
		"traceparent": d.Attributes["traceparent"].StringValue,
		"tracestate":  d.Attributes["tracestate"].StringValue,
	})
	attributes := append(describe("process", queue), messageID.String(d.MessageID))
	ctx, span := t.spans.Start(ctx, "process "+queue, trace.WithSpanKind(trace.SpanKindConsumer), trace.WithAttributes(attributes...))
	return ctx, inject(ctx), func(err error) { end(span, err) }
}

var _ client.StepTracer = tracer{}

// StartStep implements client.StepTracer.
func (t tracer) StartStep(ctx context.Context, queue string, d client.Delivery, name string) (context.Context, func(error)) {
	ctx, span := t.spans.Start(ctx, "step "+name, trace.WithAttributes(
		attribute.String("messaging.system", "fastqueue"), attribute.String("messaging.destination.name", queue),
		messageID.String(d.MessageID), attribute.String("fastqueue.step.name", name),
	))
	return ctx, func(err error) { end(span, err) }
}

// describe returns the attributes that the spans of sends and jobs have.
func describe(operation, queue string) []attribute.KeyValue {
	return []attribute.KeyValue{
		attribute.String("messaging.system", "fastqueue"),
		attribute.String("messaging.operation.name", operation),
		attribute.String("messaging.operation.type", operation),
		attribute.String("messaging.destination.name", queue),
	}
}

func inject(ctx context.Context) map[string]string {
	carrier := propagation.MapCarrier{}
	propagation.TraceContext{}.Inject(ctx, carrier)
	return carrier
}

func end(span trace.Span, err error) {
	if err != nil {
		span.SetAttributes(attribute.String("error.type", errorType(err)))
		span.SetStatus(codes.Error, err.Error())
	}
	span.End()
}

// errorType returns the code of an error of the cluster, and otherwise the type of the innermost error.
func errorType(err error) string {
	if e, ok := errors.AsType[*client.Error](err); ok && e.Code != "" {
		return e.Code
	}
	for errors.Unwrap(err) != nil {
		err = errors.Unwrap(err)
	}
	return fmt.Sprintf("%T", err)
}
