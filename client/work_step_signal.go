package client

import (
	"context"
	"encoding/json" // v1: the types of users' signals are written for its rules
	"fmt"
	"slices"
	"strings"
	"time"
)

// Text is a type for WaitFor and WaitAny that gets the value of a signal unchanged, without JSON.
type Text string

// WaitFor returns the value of a signal (see Client.Signal), or a *SignalTimeoutError. If the job has neither yet, it
// waits as in Delivery.Wait. The timeout can be Forever, and 0 only looks for a signal that has come. A wait
// after Delivery.Send makes the job dead, because that message would not go out before the signal.
//
// The nth WaitFor with a name gets the nth signal or timeout, so a late signal goes to the next one. A signal without
// a value gives the zero value. One whose JSON does not fit T makes the job dead, and a retry of the job
// reads it again, unless a newer signal corrects it or Client.Redo names it.
//
// A body from IfExistsSignal can also be plain text: a string gets it unchanged unless it is a JSON
// string, and a Text always does.
func WaitFor[T any](ctx context.Context, d Delivery, name string, timeout time.Duration) (value T, err error) {
	_, value, err = WaitAny[T](ctx, d, []string{name}, timeout)
	return value, err
}

// WaitAny is WaitFor for 1 to MaxWaitNames names. It returns the name and the value of the oldest
// signal that this run has not taken, and leaves the others for later waits. A timeout or a stop has
// the first name, and a later run finds it with the same names in any order.
// For values of several types, use json.RawMessage.
func WaitAny[T any](ctx context.Context, d Delivery, names []string, timeout time.Duration) (name string, value T, err error) {
	f := d.flow()
	var unique []string
	for _, name := range names {
		if len(unique) <= MaxWaitNames && !slices.Contains(unique, name) {
			unique = append(unique, name)
		}
	}
	if len(unique) == 0 || len(unique) > MaxWaitNames {
		return "", value, f.endLocking(invalidStep("WaitAny needs 1 to %d names, and has %d", MaxWaitNames, len(names)))
	}
	e, err := f.wait(ctx, KindSignal, unique, deadlineAfter(timeout))
	switch {
	case err != nil:
		return "", value, err
	case e.Kind == KindTimeout:
		f.noteRaised(e.Name)
		return "", value, &SignalTimeoutError{Name: e.Name}
	}
	if err := decodeSignal(e, &value); err != nil {
		return "", value, f.rejectSignal(e, err)
	}
	return e.Name, value, nil
}

// decodeSignal reads the value of a signal. The body of a message does not have to be JSON.
func decodeSignal(e *StepEntry, into any) error {
	if e.Value == "" {
		return nil
	}
	text, isBody := []byte(e.Value), e.Sent > 0
	switch into := into.(type) {
	case *Text:
		*into = Text(e.Value)
		return nil
	case *string:
		if isBody && !(strings.HasPrefix(e.Value, `"`) && json.Valid(text)) {
			*into = e.Value
			return nil
		}
	case *any:
		if isBody && !json.Valid(text) {
			*into = e.Value
			return nil
		}
	}
	return json.Unmarshal(text, into)
}

// rejectSignal makes the job dead because of a signal, which a retry voids. It stays if the job was past this wait with
// older code, because a second wait could time out and undo finished work.
func (f *flow) rejectSignal(signal *StepEntry, why error) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	dead := &jobError{err: fmt.Errorf(CodeInvalidStep+": the value of signal %q does not fit its type: %v", signal.Name, why), dead: true}
	for name, e := range f.named {
		if e.Voided == nil && !f.used[name] {
			return f.end(dead)
		}
	}
	for i := range f.delivered {
		if &f.delivered[i] == signal {
			dead.step, dead.signal = signal.Name, i+1
			dead.err = fmt.Errorf("%w. A retry keeps this signal, unless a newer one corrects it. To drop it, retry with --redo and its name", dead.err)
		}
	}
	return f.end(dead)
}

// unreadSignals returns the positions of the signals that no wait of this run has taken, counted
// from 1, or nil if there is nothing to report. After IfExistsSignal, even an empty list is needed.
func (d *Delivery) unreadSignals() (positions []int) {
	if !slices.ContainsFunc(d.Steps, func(e StepEntry) bool { return e.Kind == KindSignal }) {
		return nil
	}
	f := d.flow()
	f.mu.Lock()
	defer f.mu.Unlock()
	for i := range f.delivered {
		switch e := &f.delivered[i]; {
		case e.Kind != KindSignal:
		case f.isUnread(i):
			positions = append(positions, i+1)
		case e.Sent > 0 && positions == nil:
			positions = []int{}
		}
	}
	return positions
}

// withUnread adds the result of unreadSignals.
func (e entry) withUnread(positions []int) entry {
	if positions == nil {
		return e
	}
	list, _ := json.Marshal(positions) // numbers cannot fail
	return append(append(e, `,"UnreadSignals":`...), list...)
}
