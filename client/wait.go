package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/fastqueue/fastqueue/client/internal/retry"
)

// waitOutage is how long a wait goes on while no node can respond, once one has.
const waitOutage = time.Minute

// WaitOptions are the options of Wait.
type WaitOptions struct {
	// OnProgress is called about once a second while the job has not ended. It runs in the goroutine of Wait, and
	// misses progress that is replaced in between. nil means no calls.
	OnProgress func(Peeked)
}

// Wait returns a job when it is done, cancelled, expired or dead. Peeked.Err tells these apart. The job must be kept (see Message.Keep), and
// is named by its ID or key. The right send is enough for the caller's own jobs.
//
// Wait follows a job to other queues, and outlives a failed node or leader. Once a node has responded, it goes on through an outage of up to
// a minute. If ctx ends first, it returns the error of ctx, and the job goes on. It fails with CodeMessageNotFound if the job is unknown or
// no longer kept.
func (c *Client) Wait(ctx context.Context, queue string, m Ref, o WaitOptions) (Peeked, error) {
	in, err := m.peekRequest()
	if err != nil {
		return Peeked{}, err
	}
	return await(ctx, o.OnProgress, func(wait int64) (Peeked, bool, error) {
		in.Wait = wait
		job, err := c.peekWaiting(ctx, queue, in)
		if err == nil {
			in = peekRequest{MessageID: job.MessageID} // the key can be free when the job has ended
		}
		return job.Peeked, job.HasEnded(), err
	})
}

// WaitForKey returns the message that has a Key, as soon as there is one. Name it with ByKey. If ctx ends first, it returns the error of ctx.
func (c *Client) WaitForKey(ctx context.Context, queue string, m Ref) (Peeked, error) {
	in, err := m.peekRequest()
	if err != nil {
		return Peeked{}, err
	}
	return await(ctx, nil, func(wait int64) (Peeked, bool, error) {
		in.Wait, in.WaitFor = wait, "key"
		job, err := c.peekWaiting(ctx, queue, in)
		if e, ok := errors.AsType[*Error](err); ok && e.Code == CodeMessageNotFound {
			return job.Peeked, false, nil
		}
		return job.Peeked, true, err
	})
}

// await calls look until it reports the end or fails. look may wait for a number of seconds. onProgress can be nil.
//
// The first look is short. Its response shows that the cluster can be reached, and only then does an outage not end the wait.
func await[T any](ctx context.Context, onProgress func(T), look func(wait int64) (value T, isOver bool, err error)) (T, error) {
	var last T
	var responded bool
	var failing time.Time // since when no node has responded
	for wait, pause := int64(1), retry.FirstPause; ; {
		began := time.Now()
		value, isOver, err := look(wait)
		switch {
		case err == nil && isOver:
			return value, nil
		case ctx.Err() != nil:
			return last, ctx.Err()
		case err == nil:
			if last, responded, failing, pause = value, true, (time.Time{}), retry.FirstPause; onProgress != nil {
				onProgress(value)
			} else {
				wait = seconds(longestWait)
			}
			retry.Sleep(ctx, retry.FirstPause-time.Since(began)) // a node that is stopping responds at once
			continue
		case failing.IsZero():
			failing = time.Now()
		}
		e, known := errors.AsType[*Error](err)
		if known {
			e.Outcome, e.ofWait = NotApplied, true
		}
		if !known || !isUnavailable(e) || !responded || time.Since(failing) > waitOutage {
			return last, err
		}
		if !pauseAfter(ctx, err, pause) {
			<-ctx.Done() // its deadline is too close for another look
			return last, ctx.Err()
		}
		pause = min(2*pause, retry.LongestPause)
	}
}

// peekWaiting waits once for a message: on the stream if possible, and otherwise with a request.
func (c *Client) peekWaiting(ctx context.Context, queue string, in peekRequest) (peekedJob, error) {
	if c.streams != nil && queue != "" {
		if messages, ok, err := c.peekOnStream(ctx, queue, in); ok {
			return onlyMessage(messages, err)
		}
	}
	var end func()
	in.Wait, end = c.lanes.beginWait(ctx, in.Wait)
	defer end()
	messages, _, err := c.peek(ctx, queue, in)
	return onlyMessage(messages, err)
}

// HasEnded reports whether a job is finished or dead.
func (p *Peeked) HasEnded() bool { return p.State == Dead || p.Finished != nil }

// Err returns nil if a job is done, and otherwise a *NotDoneError.
func (p *Peeked) Err() error {
	if p.State == Done {
		return nil
	}
	e := &NotDoneError{MessageID: p.MessageID, State: p.State, RolledBack: p.RolledBack()}
	if e.RolledBack && p.Stop != nil {
		e.Reason = p.Stop.Reason
	} else if n := len(p.Failures); n > 0 {
		e.Reason = p.Failures[n-1].Error
	}
	return e
}

// NotDoneError is the error of a job that has no result.
type NotDoneError struct {
	MessageID string
	State     State
	Reason    string // the error of its last failed attempt; empty: there was none

	RolledBack bool // its compensations are sent. Reason is then that of the stop, or the failure
}

// Error returns the state, and why the job is dead or was rolled back.
func (e *NotDoneError) Error() string {
	if e.RolledBack {
		return fmt.Sprintf("job %s is %s and was rolled back: %s", e.MessageID, e.State, cmp.Or(e.Reason, "stopped"))
	}
	if e.State != Dead || e.Reason == "" {
		return fmt.Sprintf("job %s is %s", e.MessageID, e.State)
	}
	return fmt.Sprintf("job %s is dead: %s", e.MessageID, e.Reason)
}
