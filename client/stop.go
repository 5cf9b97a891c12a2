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
// wait or call of the job returns a *StoppedError with the reason, which can be empty. Steps are
// never interrupted, and a job that was never delivered is cancelled. A second stop changes nothing.
// A job that holds compensations rolls back instead (see OnRollback).
//
// ByKey needs the right send, and ByID the right manage. Stop fails with CodeMessageNotFound if the
// job is finished. Retries have the same idempotency key. It needs a cluster of version 0.5.
func (c *Client) Stop(ctx context.Context, queue string, m Ref, reason string, options ...SendOption) (string, error) {
	return c.stop(ctx, queue, m, reason, false, options)
}

// ForceStop is Stop, but also rolls back a job that is dead with "commit_unknown". Make sure first
// that its commit has had no effect. During the commit of any other job, it fails with
// CodeJobNotDead. It needs the permission manage, and a cluster of version 0.6.
func (c *Client) ForceStop(ctx context.Context, queue string, m Ref, reason string, options ...SendOption) (string, error) {
	if err := c.requireLevel(ctx, rollbackLevel, "Force"); err != nil {
		return "", err
	}
	return c.stop(ctx, queue, m, reason, true, options)
}

func (c *Client) stop(ctx context.Context, queue string, m Ref, reason string, force bool, options []SendOption) (string, error) {
	o, key, err := sendOperation(queue, options)
	if err != nil {
		return "", err
	}
	e, err := m.recipient("stop")
	if err != nil {
		return "", err
	}
	if e, err = e.withText("Reason", reason); err != nil {
		return "", err
	}
	if err := c.requireLevel(ctx, workflowLevel, "stops"); err != nil {
		return "", err
	}
	return c.tellJob(ctx, "StopMessage", o, key, e.withFlag("Force", force))
}
