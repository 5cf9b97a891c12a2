package app

import (
	"cmp"
	"context"

	"github.com/fastqueue/fastqueue/client"
)

// Ref names one job. Stop and Cancel need the permission manage, unless it comes from ByKey.
type Ref[Out any] struct {
	ID        string // empty after ByKey
	Duplicate bool   // the send stored no job, because this earlier one has the key
	queue     *queue
	ref       client.Ref
}

// ByID names the job with an ID.
func (j *Job[In, Out]) ByID(id string) Ref[Out] { return Ref[Out]{id, false, j.queue, client.ByID(id)} }

// ByKey names the open job with a key, or else the newest one that has ended.
func (j *Job[In, Out]) ByKey(key string) Ref[Out] {
	return Ref[Out]{queue: j.queue, ref: client.ByKey(key)}
}

// Result waits for the end of the job or of ctx. A dead job gives a *client.NotDoneError.
func (r Ref[Out]) Result(ctx context.Context) (out Out, err error) {
	c, err := r.queue.app.Client()
	if err != nil {
		return out, err
	}
	return client.JSONResult[Out](ctx, c, r.queue.name, r.ref.OrEnded())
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
	c, err := r.queue.app.Client()
	if err != nil {
		return err
	}
	return c.CancelWith(ctx, r.queue.name, r.ref, o)
}

// Stop rolls the job back. Without compensations, it ends the job at its next wait or call.
func (r Ref[Out]) Stop(ctx context.Context, reason string) error {
	return r.StopWith(ctx, client.StopOptions{Reason: reason})
}

// StopWith is Stop with options.
func (r Ref[Out]) StopWith(ctx context.Context, o client.StopOptions) error {
	c, err := r.queue.app.Client()
	if err == nil {
		_, err = c.StopWith(ctx, r.queue.name, r.ref, o)
	}
	return err
}

// ForceStop also rolls back a job that is dead with "commit_unknown", as client.Client.ForceStop does.
func (r Ref[Out]) ForceStop(ctx context.Context, reason string) error {
	c, err := r.queue.app.Client()
	if err == nil {
		_, err = c.ForceStop(ctx, r.queue.name, r.ref, reason)
	}
	return err
}

// Signal gives a value to the job's client.WaitFor with that name.
func (r Ref[Out]) Signal(ctx context.Context, name string, value any) error {
	c, noClient := r.queue.app.Client()
	m, err := client.JSONMessage(value)
	if err = cmp.Or(err, noClient); err == nil {
		_, err = c.Signal(ctx, r.queue.name, r.ref, name, m.Body)
	}
	return err
}
