package client

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/fastqueue/fastqueue/client/internal/worker"
)

// ErrStepTimeout is the cause with which the context of a step ends after its Timeout.
var ErrStepTimeout = fmt.Errorf("the timeout of the step is over: %w", context.DeadlineExceeded)

// Timeout limits each try of a step, and 0 means no limit. At the timeout, the context of the
// step's function ends. If the function then returns an error, the try has failed with a reason
// that begins with "timeout:". If it returns a value, that is saved.
//
// The step always waits for its function, so that a compensation cannot overtake it. The TimeLimit
// of the worker does not count while a step is within its timeout.
func Timeout(limit time.Duration) StepOption { return func(o *stepOptions) { o.timeout = limit } }

// timedOut is the failure of a try after its timeout. Its text names the step.
type timedOut struct{ error }

// Unwrap leads to the error of the step's function.
func (e timedOut) Unwrap() error { return e.error }

// callWithTimeout calls the function of a step, which may have a Timeout.
func (f *flow) callWithTimeout(ctx context.Context, s *stepRun, run func(context.Context) (string, error)) (string, error) {
	if s.timeout == 0 {
		value, err := callStep(ctx, run)
		f.host.pause(err)
		return value, err
	}
	deadline := time.Now().Add(s.timeout)
	ctx, cancel := context.WithDeadlineCause(ctx, deadline, ErrStepTimeout)
	defer cancel()
	context.AfterFunc(ctx, f.pauses.begin())
	hang := time.AfterFunc(time.Until(deadline.Add(worker.LimitHangTime)), func() {
		f.warnings.log().Warn("fastqueue: a step has not ended after its timeout, and the worker waits for it. "+
			"Let its function return when its context ends", "queue", f.queue, "job", f.jobID, "step", s.Name)
	})
	defer hang.Stop()

	value, err := callStep(ctx, run)
	// A connection with the same deadline can fail just before the context ends.
	isLate := context.Cause(ctx) == ErrStepTimeout || ctx.Err() == nil && time.Now().After(deadline)
	f.host.pause(err)
	if err == nil || !isLate {
		return value, err
	}
	if severity(err) == 0 { // a snooze would not use the try
		err = ErrStepTimeout
	}
	return "", timedOut{fmt.Errorf("timeout: step %q has taken more than %s: %w", s.Name, s.timeout, err)}
}

// limitPauses measures the time that does not count for the time limit of a run. Pauses that
// overlap count once. It is safe for concurrent use.
type limitPauses struct {
	mu    sync.Mutex
	open  int
	since time.Time // when open rose above 0
	past  time.Duration
}

// begin starts a pause. Call end once.
func (p *limitPauses) begin() (end func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.open == 0 {
		p.since = time.Now()
	}
	p.open++
	return func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.open--
		if p.open == 0 {
			p.past += time.Since(p.since)
		}
	}
}

func (p *limitPauses) total(now time.Time) time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.open == 0 {
		return p.past
	}
	return p.past + now.Sub(p.since)
}
