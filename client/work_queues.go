package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"runtime/debug"
	"slices"
	"time"

	"github.com/fastqueue/fastqueue/client/internal/apphook"
	"github.com/fastqueue/fastqueue/client/internal/worker"
)

// Handler is a queue of WorkQueues, and the function for its jobs.
type Handler struct {
	// Queue is the name of the queue, which must exist.
	Queue string
	// Job is called for each message, as by Work.
	Job func(ctx context.Context, d Delivery) error
	// Concurrency is how many of the worker's slots this queue can use at a time. 0 means all of them.
	Concurrency int
	// TimeLimit replaces that of WorkerOptions for this queue, unless it is 0.
	TimeLimit time.Duration
}

// Middleware wraps a job, for example to report its errors. It calls next to run the job, and returns what
// decides the attempt: after nil, the job is done. If the job panics, next returns a *PanicError.
//
// Do not open a database transaction around a job with steps. A step stays saved after a rollback,
// so the retry would skip its writes.
//
// If a job with steps waits, or is returned because the worker stops, next returns nil. The middleware cannot change
// these outcomes, or that of a step that has failed its attempt.
type Middleware func(ctx context.Context, queue string, d Delivery, next func(context.Context, Delivery) error) error

// WorkQueues is Work for several queues, which share the slots of WorkerOptions.Concurrency. They take turns, unless
// WorkerOptions.InOrder is set. A job that waits for a slot uses neither an attempt nor its time limit.
//
// If one queue ends with an error, the others stop as after the end of ctx, and WorkQueues returns that error.
// The options Limit and Throttle are only for a single queue.
func (c *Client) WorkQueues(ctx context.Context, o WorkerOptions, handlers ...Handler) error {
	if err := checkHandlers(o, handlers); err != nil {
		return err
	}
	o = o.withDefaults()
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	workers, slots := make([]*worker.Worker, len(handlers)), o.Concurrency
	for i, h := range handlers {
		own := o
		own.Concurrency, own.TimeLimit = min(cmp.Or(h.Concurrency, o.Concurrency), o.Concurrency), cmp.Or(h.TimeLimit, o.TimeLimit)
		batch, _ := ctx.Value(apphook.BatchOf(h.Queue)).(apphook.Batch)
		w := c.newConsumer(ctx, h.Queue, own, h.Job, batch)
		if workers[i] = w.Worker; i == 0 && w.isOfApp() {
			slots, _ = ctx.Value(apphook.SharedSlots{}).(int) // without a common limit, each queue has its own slots
		}
	}
	return worker.WorkTogether(ctx, stop, workers, slots, o.InOrder)
}

func checkHandlers(o WorkerOptions, handlers []Handler) error {
	switch {
	case len(handlers) == 0:
		return errors.New("no queue to work on: give WorkQueues at least one Handler")
	case len(handlers) > 1 && (o.Limit != 0 || o.Throttle != nil):
		return errors.New("the options Limit and Throttle are only for a single queue: call Work for each one")
	}
	for i, h := range handlers {
		switch {
		case h.Job == nil:
			return fmt.Errorf("the handler of queue %q has no Job", h.Queue)
		case h.Concurrency < 0:
			return fmt.Errorf("the handler of queue %q has the Concurrency %d: use 0 for all slots", h.Queue, h.Concurrency)
		case slices.ContainsFunc(handlers[:i], func(other Handler) bool { return other.Queue == h.Queue }):
			return fmt.Errorf("queue %q has two handlers: give each queue only one", h.Queue)
		}
	}
	return nil
}

// around returns a job within the middleware, which can be nil.
func (m Middleware) around(queue string, job func(context.Context, Delivery) error) func(context.Context, Delivery) error {
	if m == nil {
		return job
	}
	safe := withoutPanic(job)
	next := func(ctx context.Context, d Delivery) error {
		err := safe(ctx, d)
		if err != nil && d.output != nil && d.output.host != nil {
			d.output.host.pause(err) // the middleware may replace the error
		}
		if f := d.begunFlow(); f != nil {
			switch wait, decided := f.outcome(err); {
			case decided == errStepAfterStop:
				return nil
			case !wait.is(KindStop) || wait.Wait.Name == "": // the middleware can still catch the stop of a wait
				return decided
			}
		}
		return err
	}
	return func(ctx context.Context, d Delivery) error {
		kept := math.MaxInt // follow-up messages from before the first call of next
		err := m(ctx, queue, d, func(ctx context.Context, inner Delivery) error {
			d.output.mu.Lock()
			kept = min(kept, len(d.output.followUps))
			d.output.followUps, d.output.ofMiddleware = d.output.followUps[:kept], kept
			d.output.mu.Unlock()
			err := next(ctx, inner)
			d.output.wantsRetry.Store(wantsRetry(err, d.LastAttempt))
			return err
		})
		if err == nil && d.output.wantsRetry.Load() {
			return d.failSwallowedRetry()
		}
		return err
	}
}

// wantsRetry reports whether err has a RetryAfter that would make the job run again.
func wantsRetry(err error, isLastAttempt bool) bool {
	if _, ok := errors.AsType[*jobError](err); !ok {
		return false
	}
	o := returnAfter(err)
	return o.Delay != nil && (o.Error == "" || !isLastAttempt)
}

func (d *Delivery) failSwallowedRetry() error {
	if f := d.begunFlow(); f != nil {
		if wait, decided := f.outcome(nil); wait != nil || decided != nil {
			return nil // middleware cannot change what the steps have decided
		}
	}
	return errors.New("swallowed_retry: middleware has dropped a RetryAfter, so the job would count as " +
		"done. Return the error of next")
}

// withoutPanic returns a job that returns a *PanicError instead.
func withoutPanic(job func(context.Context, Delivery) error) func(context.Context, Delivery) error {
	return func(ctx context.Context, d Delivery) (err error) {
		defer func() {
			if p := recover(); p != nil {
				err = &PanicError{Value: p, Stack: debug.Stack()}
			}
		}()
		return job(ctx, d)
	}
}
