package client

import "context"

// MaxStopReasonBytes limits the reason of a Stop.
const MaxStopReasonBytes = 256

// StopRequest is the stop of a job that has not ended yet.
type StopRequest struct {
	Reason   string `json:"Reason"`
	By       string `json:"By"`
	Recorded bool   `json:"Recorded,omitzero"` // the stop has ended a wait, call or restart
}

// Stop is a Cancel that lets the job clean up, and returns the ID of that job. The current or next
// wait or call of the job returns a *StoppedError with the reason, which can be empty. A running job is
// interrupted only in an Interruptible queue. A job that was never delivered is cancelled, and a second stop changes nothing.
// A job that holds compensations rolls back instead (see OnRollback).
//
// ByKey needs the right send, and ByID the right manage. Stop fails with CodeMessageNotFound if the
// job is finished. Retries have the same idempotency key.
func (c *Client) Stop(ctx context.Context, queue string, m Ref, reason string, options ...SendOption) (string, error) {
	return c.StopWith(ctx, queue, m, StopOptions{Reason: reason}, options...)
}

// StopOptions are the options of StopWith and StopAll.
type StopOptions struct {
	Reason string // at most MaxStopReasonBytes; it can be empty

	// BeforeCommit rejects the stop with CodeStopTooLate if the job's commit has begun or succeeded.
	// The job then continues as if nobody had stopped it.
	BeforeCommit bool
}

// StopWith is Stop with options.
func (c *Client) StopWith(ctx context.Context, queue string, m Ref, o StopOptions, options ...SendOption) (string, error) {
	return c.stop(ctx, queue, m, o, false, options)
}

// StopAll starts a task that stops all jobs that match a filter. With BeforeCommit, the task skips
// the jobs for which the stop comes too late. Of the TaskOptions, it uses only PerSecond and Max.
func (c *Client) StopAll(ctx context.Context, queue string, f Filter, stop StopOptions, o TaskOptions) (Task, error) {
	return c.startTask(ctx, queue, "stop", taskRequest{
		Action: "StopMessage", Filter: f, PerSecond: o.PerSecond, Max: o.Max,
		Reason: stop.Reason, BeforeCommit: stop.BeforeCommit,
	})
}

// ForceStop is Stop, but also rolls back a job that is dead with "commit_unknown". Make sure first
// that its commit has had no effect. During the commit of any other job, it fails with
// CodeJobNotDead. It needs the permission manage.
func (c *Client) ForceStop(ctx context.Context, queue string, m Ref, reason string, options ...SendOption) (string, error) {
	return c.stop(ctx, queue, m, StopOptions{Reason: reason}, true, options)
}

func (c *Client) stop(ctx context.Context, queue string, m Ref, stop StopOptions, force bool, options []SendOption) (string, error) {
	o, key, err := sendOperation(queue, options)
	if err != nil {
		return "", err
	}
	e, err := m.recipient("stop")
	if err != nil {
		return "", err
	}
	if e, err = e.withText("Reason", stop.Reason); err != nil {
		return "", err
	}
	return c.tellJob(ctx, "StopMessage", o, key, e.withFlag("Force", force).withFlag("BeforeCommit", stop.BeforeCommit))
}
