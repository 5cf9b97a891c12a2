package client

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/fastqueue/fastqueue/client/internal/apphook"
)

func init() {
	apphook.Fatal, apphook.Mistake, apphook.Suspicion = fatal, processWarnings.mistake, processWarnings.suspicion
	apphook.Marshal, apphook.SendWith = marshalValue, sendWith
	apphook.BadCompensation = func(err error) any { return StepOption(func(o *stepOptions) { o.mistake = err }) }
	apphook.ForbidSteps = func(d any) {
		if output := d.(Delivery).output; output != nil {
			output.isInBatch = true
		}
	}
	apphook.CheckSpelling = func(d, into any) error { return checkSpelling(d.(Delivery), into) }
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
	if err = cmp.Or(err, processWarnings.checkSignal(queue, &m)); err != nil {
		return err
	}
	return store(fields)
}

// isOfApp reports whether package app has started the worker.
func (w *worker) isOfApp() bool {
	queues, _ := w.values.Value(apphook.Queues{}).([]string)
	return slices.Contains(queues, w.queue)
}

// shareSlotsOfApp applies the common limit of an App's worker. Without one, and for batches, each
// queue has its own slots.
func shareSlotsOfApp(workers []*worker, o WorkerOptions) {
	o.Concurrency, _ = workers[0].values.Value(apphook.SharedSlots{}).(int)
	single := slices.DeleteFunc(slices.Clone(workers), func(w *worker) bool { return w.batches != nil })
	if o.Concurrency > 0 && len(single) > 1 {
		shareSlots(single, o)
	}
}

// warnIfLong warns once about a long run in an App. The caller holds the mutex.
func (w *worker) warnIfLong(j *job, now time.Time) {
	if j.isLong || now.Sub(j.began) < 10*time.Minute {
		return
	}
	j.isLong = true
	if w.isOfApp() {
		go w.c.warnings.log().Warn("fastqueue: a job has run for ten minutes; see TimeLimit",
			"queue", w.queue, "id", j.MessageID)
	}
}
