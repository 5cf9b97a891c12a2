package otelfastqueue_test

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"

	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/trace"

	"github.com/fastqueue/fastqueue/client"
)

// The parent runs three times, and each of its steps once.
func stepsHaveSpans(s *scene) {
	s.node.Work(s, s.q, client.WorkerOptions{}, func(ctx context.Context, d client.Delivery) error {
		if d.Body == "child" {
			return nil
		}
		spanID, err := client.Step(ctx, d, "charge", func(ctx context.Context) (string, error) {
			return trace.SpanContextFromContext(ctx).SpanID().String(), nil
		})
		if d.SetResult(spanID); err != nil {
			return err
		}
		if _, err := client.Call[any](ctx, d, "label", s.q, client.Message{Body: "child"}); err != nil {
			return err
		}
		if err := d.Do(ctx, "ship", func(context.Context) error { return errors.New("broken") }); !client.IsFailure(err) {
			return err
		}
		return d.Wait(ctx, "delivery", 0)
	})
	job := s.node.Wait(s, s.q, s.send(client.Message{Body: "parent"}))
	s.must(job, job.Err())

	var tree []string
	spans, names := s.recorder.Ended(), map[trace.SpanID]string{}
	for _, span := range spans {
		names[span.SpanContext().SpanID()] = strings.TrimSuffix(span.Name(), " "+s.q)
	}
	for _, span := range spans {
		line := names[span.Parent().SpanID()] + " > " + names[span.SpanContext().SpanID()]
		if span.Status().Code == codes.Error {
			line += ": " + span.Status().Description
		}
		tree = append(tree, line)
		if span.Name() != "step charge" {
			continue
		}
		if got := attributes(span); span.SpanKind() != trace.SpanKindInternal || !maps.Equal(got, map[string]string{
			"messaging.system": "fastqueue", "messaging.destination.name": s.q,
			"messaging.message.id": job.MessageID, "fastqueue.step.name": "charge",
		}) {
			s.Errorf("the step has the kind %v and the attributes %v", span.SpanKind(), got)
		}
		if want := span.SpanContext().SpanID().String(); job.Result != want {
			s.Errorf("the step ran in span %s, want %s", job.Result, want)
		}
	}
	want := []string{
		" > send", "process > process", "process > step charge", "process > step ship: broken",
		"send > process", "send > process", "send > process",
	}
	if slices.Sort(tree); !slices.Equal(tree, want) {
		s.Errorf("the spans are %q, want %q", tree, want)
	}
}
