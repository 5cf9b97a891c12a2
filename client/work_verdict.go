package client

import (
	"errors"
	"fmt"
	"strings"
	"time"
)

// jobError is the error of a job that decides what happens to its message.
type jobError struct {
	err  error // nil: the attempt does not count
	wait time.Duration
	dead bool
	step string // as ReturnOptions.FailedStep

	signal int // as ReturnOptions.FailedSignal
	pause  PauseScope

	rollsBack bool // the handler has given up, or has returned the failure of a step, wait or call

	isTechnical bool // that failure is neither a decision nor a deadline
}

// Error returns the text of the job's error.
func (e *jobError) Error() string {
	switch {
	case e.err != nil:
		return e.err.Error()
	case e.dead:
		return "the job gave up"
	}
	return fmt.Sprintf("retry after %s", e.wait)
}

// Unwrap returns the job's error.
func (e *jobError) Unwrap() error { return e.err }

// RetryAfter returns an error with which a job chooses the time until the next attempt. If err is
// nil, the attempt does not count. Use this if the job cannot run yet. A negative wait means now.
func RetryAfter(wait time.Duration, err error) error { return &jobError{err: err, wait: max(wait, 0)} }

// GiveUp returns an error with which a job makes its message dead at once, because another attempt
// would fail too. A job that holds compensations rolls back instead (see OnRollback).
func GiveUp(err error) error { return &jobError{err: err, dead: true, rollsBack: true} }

// fatal is GiveUp for a mistake that the library has found. The job keeps its compensations.
func fatal(err error) error { return &jobError{err: err, dead: true} }

// returnAfter returns the options for the message of a job that returned err. Among joined errors, GiveUp wins, and then the
// longest wait. The attempt counts if any of them is a failure.
func returnAfter(err error) ReturnOptions {
	var o ReturnOptions
	var failures []error
	postponed := false
	for _, part := range joined(err) {
		decided, ok := errors.AsType[*jobError](part)
		if ok {
			if o.Dead = o.Dead || decided.dead; o.FailedStep == "" {
				o.FailedStep, o.FailedSignal = decided.step, decided.signal
			}
			if o.Delay == nil || decided.wait > *o.Delay {
				o.Delay = &decided.wait
			}
		}
		if ok && decided.err == nil && !decided.dead {
			postponed = true
		} else if part != ErrTimeLimit { // the worker adds it
			failures = append(failures, part)
		}
	}
	if o.Dead {
		o.Delay = nil
	}
	if postponed {
		err = errors.Join(failures...)
	}
	if err != nil {
		o.Error = reason(err)
	}
	return o
}

// joined returns the errors that err joins at any depth, or err itself. It does not look into a jobError.
func joined(err error) (parts []error) {
	for inner := err; inner != nil; inner = errors.Unwrap(inner) {
		switch e := inner.(type) {
		case *jobError:
			return []error{err}
		case interface{ Unwrap() []error }:
			for _, member := range e.Unwrap() {
				parts = append(parts, joined(member)...)
			}
			return parts
		}
	}
	return []error{err}
}

// reason returns the text of an error in the form that the cluster accepts. If a long one wraps others, its end has the cause and stays.
func reason(err error) string {
	text := strings.ToValidUTF8(err.Error(), "\uFFFD")
	if len(text) > MaxErrorBytes {
		end := ""
		if errors.Unwrap(err) != nil || len(joined(err)) > 1 {
			end = " ... " + text[len(text)-MaxErrorBytes/4:]
		}
		text = strings.ToValidUTF8(text[:MaxErrorBytes-len(end)]+end, "")
	}
	if text == "" {
		return "unknown error"
	}
	return text
}

// batchError hides a GiveUp for several jobs, of which only one may be at fault.
type batchError struct{ error }

// PanicError is the error of a job that has panicked.
type PanicError struct {
	Value any    // of the panic
	Stack []byte // of the job's goroutine
}

// Error returns the value and the stack.
func (e *PanicError) Error() string { return fmt.Sprintf("panic: %v\n\n%s", e.Value, e.Stack) }
