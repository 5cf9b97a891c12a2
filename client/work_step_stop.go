package client

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
)

// StoppedError is the error of the wait, call or restart that Client.Stop has ended. Every later
// run gets it at the same place, and later steps and waits work, so the job can clean up. If the
// job returns this error, also wrapped, it is Cancelled and sends no follow-up messages.
type StoppedError struct {
	Name   string // of the wait or call, or "restart"
	Reason string // can be empty
}

// Error returns the name and the reason.
func (e *StoppedError) Error() string {
	text := fmt.Sprintf("the job was stopped at %q", e.Name)
	if e.Reason != "" {
		text += ": " + e.Reason
	}
	return text
}

// StoppedResults tells a clean-up what the children of the call that has returned a *StoppedError
// have done. For each item, it returns a result, or else a *ChildFailedError or the error of its
// JSON. Both lists are empty if the call has sent no children.
func StoppedResults[T any](d Delivery) (results []T, failures []error) {
	f := d.flow()
	f.mu.Lock()
	ends := f.stoppedChildren
	f.mu.Unlock()
	results, failures = make([]T, len(ends)), make([]error, len(ends))
	for i, e := range ends {
		if e.Error != "" {
			failures[i] = f.childFailure(e, i)
		} else if e.Value != "" {
			failures[i] = json.Unmarshal([]byte(e.Value), &results[i])
		}
	}
	return results, failures
}

type withoutStopKey struct{}

// WithoutStop returns a context for waits and calls that Client.Stop must not end, such as the
// call of a refund. The stop then ends the next wait or call that has another context.
func WithoutStop(ctx context.Context) context.Context {
	return context.WithValue(ctx, withoutStopKey{}, true)
}

// stoppedBy returns the error for the entry of a stop. It waits for the running steps first, so
// that the job knows all that there is to undo. The caller holds the mutex.
func (f *flow) stoppedBy(stop *StepEntry) error {
	for f.running > 0 {
		f.left.Wait()
	}
	if f.ended != nil {
		return f.ended
	}
	f.isStopped = true
	return &StoppedError{Name: stop.Name, Reason: stop.Value}
}

// moveStop gives a new wait or call the stop of one that a deploy has removed, or returns nil. The
// caller holds the mutex.
//
// The deploy may instead have inserted this wait before the recorded one and its clean-up. So the
// entry stays unread, and if the handler returns an error without another step, wait or call, a
// job with something to undo begins the wait after all.
func (f *flow) moveStop(ctx context.Context, kind StepKind, names []string, begin func() error) error {
	if f.stopIndex < 0 || f.isStopped || f.isDeadLetter || ctx.Value(withoutStopKey{}) != nil {
		return nil
	}
	stop, own := &f.delivered[f.stopIndex], f.find(kind, names)
	isSameWait := kind == KindSignal && stop.Ends == KindSignal &&
		slices.ContainsFunc(stop.names(), func(name string) bool { return slices.Contains(names, name) })
	// A signal that has come after the stop must not let a job go on that has cleaned up already.
	isNew := own == len(f.delivered)
	isLate := !isNew && own > f.stopIndex && (isSameWait || !f.hasReached(f.stopIndex, own))
	if !isNew && !isLate {
		return nil
	}
	warn := func(result string) {
		f.warn("stop "+result, names[0], "the job was stopped at %q, which this run has not reached, and %s %s. "+
			"With OnRollback (on_rollback), a stop does not depend on the code", stop.Name, describe(kind, names[0]), result)
	}
	if f.running > 0 || !f.hasReached(0, f.stopIndex) {
		warn("goes on, because the run may still get there")
		return nil
	}
	warn("gets the stop instead")
	hasSaved := len(f.named) > 0
	for name := range f.used { // by this run
		hasSaved = hasSaved || f.names[name]
	}
	if isNew && !isSameWait && hasSaved {
		f.insteadOfStop = func() error {
			warn("begins after all, because the handler has not cleaned up")
			return begin()
		}
	}
	return f.stoppedBy(&StepEntry{Name: names[0], Value: stop.Value})
}

// hasReached reports whether this run has asked for the steps, calls, sleeps and timeouts in a range
// of the entries, apart from the call that the stop has ended. The caller holds the mutex.
func (f *flow) hasReached(from, to int) bool {
	for i := from; i < to; i++ {
		switch e := &f.delivered[i]; {
		case e.Voided != nil, waitKeyOf(e) == waitKeyOf(&f.delivered[f.stopIndex]) && e.Kind == KindCall:
		case (e.Kind == KindStep || e.Kind == KindCall) && !f.used[e.Name]:
			return false
		case (e.Kind == KindSleep || e.Kind == KindTimeout) && f.isUnread(i):
			return false
		}
	}
	return true
}
