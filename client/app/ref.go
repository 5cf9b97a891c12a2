package app

import (
	"context"
	"iter"

	"github.com/fastqueue/fastqueue/client"
)

// Ref names one job. Stop and Cancel need the permission manage, unless it comes from ByKey.
type Ref[Out any] struct {
	ID        string // empty after ByKey
	Duplicate bool   // the send stored no job, because this earlier one has the key
	queue     *queue
	ref       client.Ref
	key       string // only after ByKey
}

// ByID names the job with an ID.
func (j *Job[In, Out]) ByID(id string) Ref[Out] {
	return Ref[Out]{ID: id, queue: j.queue, ref: client.ByID(id)}
}

// ByKey names the open job with a key, or else the newest one that has ended.
func (j *Job[In, Out]) ByKey(key string) Ref[Out] {
	return Ref[Out]{queue: j.queue, ref: client.ByKey(key), key: key}
}

// Result waits for the end of the job or of ctx. A dead job gives a *client.NotDoneError.
func (r Ref[Out]) Result(ctx context.Context) (out Out, err error) {
	c, err := r.queue.app.Client()
	if err != nil {
		return out, err
	}
	return client.JSONResult[Out](ctx, c, r.queue.name, r.ref.OrEnded())
}

// Output follows what the job writes to client.Delivery.Output, as client.Client.Output does.
func (r Ref[Out]) Output(ctx context.Context, after int64) iter.Seq2[client.OutputChunk, error] {
	c, err := r.queue.app.Client()
	if err != nil {
		return func(yield func(client.OutputChunk, error) bool) { yield(client.OutputChunk{}, err) }
	}
	return c.Output(ctx, r.queue.name, r.ref.OrEnded(), after)
}

// Status returns the job's state, progress and failures.
func (r Ref[Out]) Status(ctx context.Context) (client.Peeked, error) {
	c, err := r.queue.app.Client()
	if err != nil {
		return client.Peeked{}, err
	}
	return c.PeekOne(ctx, r.queue.name, r.ref.OrEnded())
}

// Cancel ends the job at once.
func (r Ref[Out]) Cancel(ctx context.Context) error { return r.CancelWith(ctx, client.CancelOptions{}) }

// CancelWith is Cancel with options.
func (r Ref[Out]) CancelWith(ctx context.Context, o client.CancelOptions) error {
	return r.act(cancelAction(), func(c *client.Client) error {
		return c.CancelWith(ctx, r.queue.name, r.ref, o)
	})
}

// Stop rolls the job back. Without compensations, it ends the job at its next wait or call,
// or at once in an interruptible queue.
func (r Ref[Out]) Stop(ctx context.Context, reason string) error {
	return r.StopWith(ctx, client.StopOptions{Reason: reason})
}

// StopWith is Stop with options.
func (r Ref[Out]) StopWith(ctx context.Context, o client.StopOptions) error {
	return r.act(stopAction(o), func(c *client.Client) error {
		_, err := c.StopWith(ctx, r.queue.name, r.ref, o)
		return err
	})
}

// ForceStop also rolls back a job that is dead with "commit_unknown", as client.Client.ForceStop does.
func (r Ref[Out]) ForceStop(ctx context.Context, reason string) error {
	return r.act(stopAction(client.StopOptions{Reason: reason}), func(c *client.Client) error {
		_, err := c.ForceStop(ctx, r.queue.name, r.ref, reason)
		return err
	})
}

// Signal gives a value to the job's client.WaitFor with that name.
func (r Ref[Out]) Signal(ctx context.Context, name string, value any) error {
	return r.SignalWith(ctx, name, value, SignalOptions{})
}

// SignalOptions are the options of SignalWith.
type SignalOptions struct {
	// IdempotencyKey makes it safe to repeat the call, as client.IdempotencyKey explains.
	IdempotencyKey string
}

// SignalWith is Signal with options.
func (r Ref[Out]) SignalWith(ctx context.Context, name string, value any, o SignalOptions) error {
	a, err := signalAction(name, value)
	if err != nil {
		return err
	}
	return r.act(a, func(c *client.Client) error {
		_, err := c.Signal(ctx, r.queue.name, r.ref, name, a.Value, client.IdempotencyKey(o.IdempotencyKey))
		return err
	})
}

// RetryOptions are the options of Retry. They apply only to a dead job.
type RetryOptions struct {
	Redo        []string // saved steps that run again, or calls whose failed children do
	RedoCalls   []string // calls whose children all run again
	KeepSignals bool     // keep the signal of which the job has died
	Force       bool     // retry although that may repeat or undo work, as after client.CodeKeyTaken
}

// Retry makes a job ready again that is dead or in its retry delay. For any other job, it fails with
// client.CodeWrongState. By default, the saved steps stay. It needs the permission manage.
func (r Ref[Out]) Retry(ctx context.Context, options ...RetryOptions) error {
	c, err := r.queue.app.Client()
	if err != nil {
		return err
	}
	o := optional(options)
	returned := client.ReturnOptions{OnlyFailed: true, KeepSignals: o.KeepSignals, Force: o.Force}
	if len(o.RedoCalls) > 0 {
		returned.RedoCalls = &o.RedoCalls
	}
	if len(o.Redo) > 0 {
		_, err = c.Redo(ctx, r.queue.name, r.ref, o.Redo, returned)
	} else {
		_, err = c.Return(ctx, r.queue.name, r.ref.OrEnded(), returned)
	}
	return err
}
