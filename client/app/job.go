package app

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/fastqueue/fastqueue/client"
)

// Job is a job type with the payload In and the result Out.
type Job[In, Out any] struct {
	sender[In]
	handle func(context.Context, client.Delivery, In) (Out, error)
}

// Handle sets the handler and returns j. If the handler refers to its own job type, write
// "var _ = MyJob.Handle(...)" below the declaration, which avoids an initialization cycle.
func (j *Job[In, Out]) Handle(f func(context.Context, client.Delivery, In) (Out, error)) *Job[In, Out] {
	require(!j.isRemote && j.handle == nil, j.name, "it is remote, or has a handler already")
	j.handle, j.handler.Queue, j.handler.Job = f, j.name, j.Run
	return j
}

// Run calls the handler, for Client.Work or clienttest.Run. A wrong payload fails only the attempt.
func (j *Job[In, Out]) Run(ctx context.Context, d client.Delivery) error {
	require(j.handle != nil, j.name, "it has no handler: call Handle")
	var in In
	body, attributes := partsOf(&in)
	err := decode(d.Body, body)
	if err == nil {
		err = validate(&in)
	}
	if err != nil {
		return fmt.Errorf("invalid payload for %s: %w", j.name, err)
	}
	for name, value := range attributes {
		*value = d.Attributes[name].StringValue
	}
	out, err := j.handle(ctx, d, in)
	if _, isNone := any(out).(None); err != nil || isNone || !d.IsKept() {
		return err
	}
	result, err := client.JSONMessage(orEmpty(&out))
	if err != nil {
		return client.GiveUp(fmt.Errorf("invalid result: %w", err))
	}
	d.SetResult(result.Body)
	return nil
}

// Send stores a job at once. In a handler, use FollowUp, which a retry does not repeat.
func (j *Job[In, Out]) Send(ctx context.Context, in In, o ...SendOptions) (Ref[Out], error) {
	refs, err := j.SendBatch(ctx, []In{in}, o...)
	return refs[0], err
}

// SendBatch sends up to client.MaxBatch jobs. If some are rejected, the error names them, and only
// the others have a Ref with an ID.
func (j *Job[In, Out]) SendBatch(ctx context.Context, items []In, o ...SendOptions) ([]Ref[Out], error) {
	results, err := j.send(ctx, items, o)
	refs := make([]Ref[Out], len(items))
	for i, r := range results {
		refs[i] = Ref[Out]{r.MessageID, r.Duplicate, j.queue, client.ByID(r.MessageID)}
	}
	return refs, err
}

// CallOptions are the options of Call and CallMany.
type CallOptions struct {
	Timeout  time.Duration // as in client.CallWithin; default: none
	Group    string
	Priority int
}

// Call runs a child of the job d, as client.Call does. A child has no Key and no Debounce.
func (j *Job[In, Out]) Call(
	ctx context.Context, d client.Delivery, name string, in In, o ...CallOptions,
) (Out, error) {
	results, err := j.CallMany(ctx, d, name, []In{in}, o...)
	return optional(results), err
}

// CallMany runs a child for each item and returns the results in order, as client.CallMany does.
func (j *Job[In, Out]) CallMany(
	ctx context.Context, d client.Delivery, name string, items []In, options ...CallOptions,
) ([]Out, error) {
	o, child := optional(options), sender[In]{queue: &queue{name: j.name}, group: j.group}
	children, err := child.messages(items, SendOptions{Group: o.Group, Priority: o.Priority})
	if err = cmp.Or(err, checkUnit("Timeout", o.Timeout)); err != nil {
		return nil, err
	}
	return client.CallManyWithin[Out](ctx, d, name, j.name, children, cmp.Or(o.Timeout, client.Forever))
}
