package client

import (
	"errors"
	"fmt"

	"github.com/fastqueue/fastqueue/client/internal/dryrun"
)

// ErrRunEnded is in the error of a step, wait or call after which this run of a job cannot go on: the job waits, a step
// has failed its attempt, or the worker is stopping. Return that error. Whatever the job does instead, no later step
// runs, and the outcome is the same.
var ErrRunEnded = errors.New("this run of the job has ended")

// runEnded is the outcome of a run that its steps have decided.
type runEnded struct {
	err  error       // takes the place of the job's error; nil with a wait
	wait *suspension // nil: the job does not wait
}

// Error returns why the run has ended.
func (e *runEnded) Error() string {
	if e.wait.is(KindRestart) {
		return fmt.Sprintf("%v: it restarts", ErrRunEnded)
	}
	if e.wait.is(KindStop) {
		return fmt.Sprintf("%v: %v", ErrRunEnded, errJobStopped)
	}
	if e.wait != nil {
		return fmt.Sprintf("%v: it waits for %q", ErrRunEnded, e.wait.Wait.Name)
	}
	return fmt.Sprintf("%v: %v", ErrRunEnded, e.err)
}

// Is matches ErrRunEnded.
func (e *runEnded) Is(target error) bool { return target == ErrRunEnded }

// Unwrap returns the error of the step, if there is one.
func (e *runEnded) Unwrap() error { return e.err }

// errStepAfterStop returns a job without using an attempt.
var errStepAfterStop = RetryAfter(0, nil)

// errJobStopped ends a run like a wait, because the cluster has a stop that no handler can catch.
var errJobStopped = dryrun.ErrStopped

// invalidStep returns an error that makes a job dead, because each run would make the same mistake.
func invalidStep(format string, values ...any) error {
	return fatal(fmt.Errorf(CodeInvalidStep+": "+format, values...))
}

// StepFailedError is the error of a step that has failed its last attempt. Every later run gets it, too, so the type of
// the step's own error is not kept.
type StepFailedError struct {
	Name   string
	Reason string // the text of the step's error
}

// Error returns the name and the reason.
func (e *StepFailedError) Error() string {
	return fmt.Sprintf("step %q has failed: %s", e.Name, e.Reason)
}

// SignalTimeoutError is the error of WaitFor if no signal has come in time.
type SignalTimeoutError struct {
	Name string
}

// Error returns the name of the signal.
func (e *SignalTimeoutError) Error() string {
	return fmt.Sprintf("no signal %q has come in time", e.Name)
}

// ChildFailedError is the error of a child job that has no result.
type ChildFailedError struct {
	Name      string // of the call
	Index     int    // of the child among the messages of the call
	MessageID string
	Reason    string // "cancelled", "expired", "timeout", "result_too_large", "dead", or "dead: " and its last error

	// StepsBytes is the size of the parent's entries with "result_too_large", and otherwise 0.
	StepsBytes int
}

// resultTooLarge is the failure of a child whose result does not fit into its parent.
const resultTooLarge = "result_too_large"

// Error returns the child and the reason.
func (e *ChildFailedError) Error() string {
	text := fmt.Sprintf("child %d of call %q has failed: %s", e.Index, e.Name, e.Reason)
	if e.StepsBytes > 0 {
		text += fmt.Sprintf(": the entries of the job have %d bytes without this result, and the limit "+
			"is 1 MiB. Store large results elsewhere, and return their addresses", e.StepsBytes)
	}
	return text
}

// IsFailure reports whether err is or wraps a *StepFailedError, a *SignalTimeoutError or a *ChildFailedError. After
// these, a job can go on with other steps, for example to undo earlier ones. If it returns such an error, it is dead at
// once, and a retry of the job repeats what has failed, unless a later step has succeeded.
//
// IsFailure is also true for a *StoppedError, with which a job ends as Cancelled instead. So use it
// only to clean up. A fallback or a reminder must check for its own error, or it swallows the stop.
func IsFailure(err error) bool {
	_, hasFailed := failedEntry(err)
	_, isStopped := errors.AsType[*StoppedError](err)
	return hasFailed || isStopped && !errors.Is(err, ErrRunEnded)
}

// failedEntry returns the name of the entry whose failure err is.
func failedEntry(err error) (name string, ok bool) {
	if errors.Is(err, ErrRunEnded) {
		return "", false
	}
	if e, ok := errors.AsType[*StepFailedError](err); ok {
		return e.Name, true
	}
	if e, ok := errors.AsType[*SignalTimeoutError](err); ok {
		return e.Name, true
	}
	if e, ok := errors.AsType[*ChildFailedError](err); ok {
		return e.Name, true
	}
	return "", false
}
