package client

import (
	"context"
	"fmt"
	"slices"
)

// StoppedError is the error of the wait, call or restart that Client.Stop has ended. Every later
// run gets it at the same place, and later steps and waits work, so the job can clean up. If the
// job returns this error, also wrapped, it is Cancelled. It then sends only the follow-up messages
// that it has added since it got the error.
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
			failures[i] = decodeSaved(e.Value, &results[i])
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
	if err := f.reach(stop); err != nil {
		return err
	}
	for f.running > 0 {
		f.left.Wait()
	}
	if f.ended != nil {
		return f.ended
	}
	f.isStopped, f.raised[stop.Name] = true, len(f.output.unsentFollowUps())
	return &StoppedError{Name: stop.Name, Reason: stop.Value}
}

// unreadStop returns the stop unless this run has taken it, or nil. The stop of a dead letter
// belongs to the handler of another queue. The caller holds the mutex.
func (f *flow) unreadStop() *StepEntry {
	if f.stopIndex < 0 || f.isDeadLetter || !f.isUnread(f.stopIndex) {
		return nil
	}
	return &f.delivered[f.stopIndex]
}

// extendsStoppedWait reports whether a wait for signals is the stopped one, to which a deploy has
// added names. The caller holds the mutex.
func (f *flow) extendsStoppedWait(ctx context.Context, names []string) bool {
	stop := f.unreadStop()
	if stop == nil || stop.Ends != KindSignal || ctx.Value(withoutStopKey{}) != nil {
		return false
	}
	isMissing := func(name string) bool { return !slices.Contains(names, name) }
	return !slices.ContainsFunc(stop.names(), isMissing) && f.running == 0 && f.hasReached(f.stopIndex)
}

// hasReached reports whether this run has asked for the steps, calls, sleeps and timeouts before
// an entry. The caller holds the mutex.
func (f *flow) hasReached(index int) bool {
	for i := range index {
		switch e := &f.delivered[i]; {
		case e.Voided != nil:
		case (e.Kind == KindStep || e.Kind == KindCall) && !f.used[e.Name]:
			return false
		case (e.Kind == KindSleep || e.Kind == KindTimeout) && f.isUnread(i):
			return false
		}
	}
	return true
}
