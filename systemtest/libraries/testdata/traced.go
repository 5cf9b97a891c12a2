// A producer and a worker with OpenTelemetry. trace_test.go describes the arguments, and builds it in the module of otelfastqueue.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"log"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/codes"
	sdk "go.opentelemetry.io/otel/sdk/trace"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/sdk/go/otelfastqueue"
)

type exporter struct{}

func (exporter) Shutdown(context.Context) error { return nil }

func (exporter) ExportSpans(_ context.Context, spans []sdk.ReadOnlySpan) error {
	for _, span := range spans {
		attributes := map[string]any{}
		for _, a := range span.Attributes() {
			attributes[string(a.Key)] = a.Value.AsInterface()
		}
		fields, err := json.Marshal(map[string]any{
			"trace":      span.SpanContext().TraceID(),
			"id":         span.SpanContext().SpanID(),
			"parent":     span.Parent().SpanID(),
			"name":       span.Name(),
			"kind":       span.SpanKind().String(),
			"failed":     span.Status().Code == codes.Error,
			"attributes": attributes,
		})
		if err != nil {
			return err
		}
		fmt.Printf("span %s\n", fields)
	}
	return nil
}

func handle(ctx context.Context, d client.Delivery, job map[string]string) (any, error) {
	_, span := otel.Tracer("application").Start(ctx, "inside")
	fmt.Println("begin", job["name"])
	for _, err := os.Stat(job["gate"]); err != nil && ctx.Err() == nil; _, err = os.Stat(job["gate"]) {
		time.Sleep(20 * time.Millisecond)
	}
	span.End()
	if next := job["next"]; next != "" {
		job["next"] = ""
		m, err := client.JSONMessage(job)
		if err != nil {
			return nil, err
		}
		d.Send(next, m)
	}
	return nil, ctx.Err()
}

func main() {
	otel.SetTracerProvider(sdk.NewTracerProvider(sdk.WithSyncer(exporter{})))
	c, err := client.New(client.Config{
		URLs:         strings.Split(os.Getenv("FASTQUEUE_URL"), ","),
		APIKey:       os.Getenv("FASTQUEUE_API_KEY"),
		RetryTimeout: 10 * time.Second,
		Tracer:       otelfastqueue.NewTracer(nil),
	})
	if err != nil {
		log.Fatal(err)
	}
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	if queue := os.Args[2]; os.Args[1] == "send" {
		ctx, span := otel.Tracer("application").Start(ctx, "request")
		_, err = c.Send(ctx, queue, client.Message{Body: os.Args[3]})
		span.End()
	} else {
		err = c.Work(ctx, queue, client.WorkerOptions{Concurrency: 4}, client.JSONJob(handle))
	}
	if err != nil {
		log.Fatal(err)
	}
}
