package client

import (
	"context"
	"slices"

	"github.com/fastqueue/fastqueue/client/internal/apphook"
)

func init() {
	apphook.Fatal, apphook.SendWith = fatal, sendWith
	apphook.BadCompensation = func(err error) any { return StepOption(func(o *stepOptions) { o.mistake = err }) }
	apphook.ForbidSteps = func(d any) {
		if output := d.(Delivery).output; output != nil {
			output.isInBatch = true
		}
	}
	apphook.PausesGroup = func(err error) bool { return longestPauseIn(err, ScopeGroup) != nil }
	apphook.ShareError = func(err error, jobs int) error {
		if jobs > 1 && returnAfter(err).Dead {
			return batchError{err}
		}
		return err
	}
}

// sendWith implements apphook.SendWith.
func sendWith(ctx context.Context, client any, queue string, message any, store func([]byte) error) (err error) {
	c, m := client.(*Client), message.(Message)
	if c != nil && c.tracer != nil {
		trace, end := c.tracer.StartSend(ctx, queue, 0)
		defer func() { end("", err) }()
		m, _ = m.withTrace(trace, maxBatchBytes)
	}
	fields, err := m.MarshalJSON()
	if err != nil {
		return err
	}
	return store(fields)
}

// isOfApp reports whether package app has started the worker.
func (w *consumer) isOfApp() bool {
	queues, _ := w.Values.Value(apphook.Queues{}).([]string)
	return slices.Contains(queues, w.queue)
}

// NoteLongJob implements worker.Host.
func (w *consumer) NoteLongJob(id string) {
	if w.isOfApp() {
		w.c.warnings.log().Warn("fastqueue: a job has run for ten minutes; see TimeLimit", "queue", w.queue, "id", id)
	}
}
