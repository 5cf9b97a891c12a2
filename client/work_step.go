package client

import (
	"context"
	"encoding/json" // v1: step values are stored, and their types are written for its rules
	"errors"
	"fmt"
	"reflect"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"time"

	"github.com/fastqueue/fastqueue/client/internal/jsoncheck"
)

// StepOption changes how a step runs. CallWith also takes all but Attempts.
type StepOption func(*stepOptions)

type stepOptions struct {
	attempts int
	timeout  time.Duration
	isSingle bool // the call has no list, so its result cannot reach another item
	rollbackOptions
}

func readStepOptions(options []StepOption) (o stepOptions) {
	for _, option := range options {
		option(&o)
	}
	return o
}

// Attempts limits the attempts of a step, after which it returns a *StepFailedError. It cannot raise MaxAttempts of the
// queue. By default, and with 0, only that applies, so in a queue without a limit the step is retried forever.
//
// The worker stores each try before it begins, so a crash or a time limit uses one, and the failure of another step
// does not.
func Attempts(n int) StepOption { return func(o *stepOptions) { o.attempts = n } }

// Step returns the value that the job has saved under a name. Without one, it calls run, and saves the value as JSON on
// a majority of the nodes first. So run is not called again when the job continues after a failure or a wait, but all
// code outside steps is. A step can still run twice, if the worker dies before the save.
//
// If run fails or panics, the attempt fails, and Step returns ErrRunEnded. In the last attempt, or with GiveUp, the
// failure is saved instead, and Step returns a *StepFailedError in this and all later runs. Each save gives the job
// all its attempts again.
//
// Each step and call of a job needs its own name. Steps can run in several goroutines, but run must not begin a step or
// a wait. These mistakes make the job dead, as does a value that is not JSON or has more than
// MaxStepBytes. A last failure is saved and returned only after the other running steps have been saved, so these must
// not wait for it. If one of them fails the attempt, the next run returns the failure without calling run.
//
// A new step begins only after this run has reached the job's newest entry. It waits for other
// goroutines to get there, until ctx ends. If none does, the code has changed, and the attempt fails
// with "code_changed". See Has. A loop must keep its order, so sort the keys of a map first.
//
// If JSON would change the value, as it does with an unexported field, the step is saved as done, and
// the job is dead. If T is any, Step returns a placeholder instead, also for a value that is not JSON.
// A value in an any comes back as json.Unmarshal reads it, so a number is a float64.
//
// The messages that run gives to d.Send are sent with the save, exactly once.
//
// Step panics outside a job of Work or clienttest.Run.
func Step[T any](ctx context.Context, d Delivery, name string, run func(context.Context) (T, error), options ...StepOption) (T, error) {
	var value, saved T
	f := d.flow()
	text, err := f.step(ctx, name, options, func(ctx context.Context) (string, error) {
		value, err := run(ctx)
		if err != nil {
			return "", err
		}
		text, err := json.Marshal(value)
		if err == nil {
			err = json.Unmarshal(text, &saved) // once it is saved, no run could go on
		}
		if err != nil && !canSkipValue[T]() {
			return "", unsavable{err}
		}
		if err == nil && !reflect.DeepEqual(&value, &saved) {
			err = jsoncheck.StepLoss(&value)
		}
		if err != nil { // the step is done, and must not repeat its effect
			return unsavedText(fmt.Sprintf("%T: %v", value, err)), nil
		}
		return string(text), nil
	})
	if err == nil {
		err = f.decode(text, &value, "the value of step", name)
	}
	return value, err
}

// Do is Step for a function without a value.
func (d *Delivery) Do(ctx context.Context, name string, run func(context.Context) error, options ...StepOption) error {
	_, err := d.flow().step(ctx, name, options, func(ctx context.Context) (string, error) { return "", run(ctx) })
	return err
}

// Has reports whether the job has a step, a finished wait, a signal or a call with a name. It keeps a new step away
// from jobs that are already past its place. Ask for both the new step and the next one:
// d.Has("discount") || !d.Has("ship"). An early signal counts, so ask for the name of a step if you can.
// A step with Attempts, OnRollback or Commit counts as soon as it has begun.
func (d *Delivery) Has(name string) bool {
	f := d.flow()
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.names[name] || f.check.hasPresent(name)
}

// unsavable is the error of a value that cannot pass through JSON.
type unsavable struct{ error }

// step returns the saved text of a step, and runs it first if there is none.
func (f *flow) step(ctx context.Context, name string, options []StepOption, run func(context.Context) (string, error)) (string, error) {
	var saved StepOutcome
	o, replayMs := readStepOptions(options), f.replayMs()
	known, err := f.beginStep(ctx, name, o.rollbackOptions)
	if known != nil {
		saved.Value, saved.Error = known.Value, known.Error
	} else if err == nil {
		ctx, release := f.outlastWaits(ctx)
		defer release()
		saved, err = f.runStep(ctx, f.newStepRun(name, o, replayMs), run)
	}
	if err == nil && saved.Error != "" {
		err = &StepFailedError{Name: name, Reason: saved.Error}
		f.noteRaised(name)
	}
	if o.onRollback != nil {
		f.leaveUndoable(name, err)
	}
	if err != nil {
		return "", err
	}
	return saved.Value, nil
}

// beginStep returns the entry of a step. Without one and without an error, the step counts as running.
func (f *flow) beginStep(ctx context.Context, name string, o rollbackOptions) (*StepEntry, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if err := f.enter(ctx, KindStep, name); err != nil {
		return nil, err
	}
	f.check.reach(name, o)
	if e := f.named[name]; e != nil && e.Voided == nil {
		f.noteForeign(e)
		f.lastRead = 0
		return e, nil
	}
	failures := f.beginUndoable(name, o)
	if err := f.checkChange(ctx, KindStep, name); err != nil {
		return nil, err
	}
	if f.check != nil {
		return nil, f.check.haltAtStep(name)
	}
	if err := f.awaitUndoable(ctx, name, o, failures); err != nil {
		return nil, err
	}
	entries, err := f.checkRollback(KindStep, name, o)
	if err != nil {
		return nil, err
	}
	if err := f.checkRoom(KindStep, name, 1+entries); err != nil {
		return nil, err
	}
	if err := f.host.mayBeginStep(name); err != nil {
		return nil, f.end(err)
	}
	f.running++
	f.mutedUntil = -1
	f.entries += 1 + entries
	f.unfinished = append(f.unfinished, unfinishedStep{name, ctx})
	return nil, nil
}

// newStepRun continues the counter that earlier runs have left for a step.
func (f *flow) newStepRun(name string, o stepOptions, replayMs int64) *stepRun {
	try := &stepRun{stepTry: stepTry{Name: name}, stepOptions: o}
	if i := slices.IndexFunc(f.tries, func(t stepTry) bool { return t.Name == name }); i >= 0 {
		try.stepTry = f.tries[i]
	}
	try.replayMs, try.Cancelled = replayMs, false
	return try
}

// runStep returns the saved outcome of a step that has begun.
func (f *flow) runStep(ctx context.Context, try *stepRun, run func(context.Context) (string, error)) (StepOutcome, error) {
	s := StepOutcome{Name: try.Name}
	failures, err := f.attemptStep(ctx, &s, try, run)
	if failures != nil {
		err = failures.save()
	}
	return s, err
}

// attemptStep calls the function of a step, and fills its outcome. It saves a value, but only hands in a last failure.
func (f *flow) attemptStep(ctx context.Context, s *StepOutcome, try *stepRun, run func(context.Context) (string, error)) (*lastFailures, error) {
	defer f.leaveStep(s.Name)
	if s.Error = f.earlierFailure(try); s.Error != "" {
		if try.Error == "" && f.isCommit(s.Name) { // the counter of a commit stores only a GiveUp
			return nil, f.commitUnknown(s.Name, s.Error)
		}
		try.hasGivenUp = try.Error != "" && (!try.isMarkedTechnical() || f.isCommit(s.Name))
		return f.failForGood(*s, try), nil
	}
	if err := f.countTry(ctx, try); err != nil {
		return nil, err
	}
	ctx, endSpan := f.host.traceStep(context.WithValue(ctx, insideStep{}, f), s.Name)
	var err error
	sends := f.collectSends(ctx, s.Name, func(ctx context.Context) {
		s.Value, err = f.callWithTimeout(ctx, try, run)
	})
	endSpan(err)
	if err == nil {
		return nil, f.save(stepOutcome{StepOutcome: *s, replayMs: try.replayMs, isParallel: f.isParallel.Load()}, sends)
	}
	if bad, ok := errors.AsType[unsavable](err); ok {
		return nil, f.endLocking(invalidStep("the value of step %q cannot pass through JSON: %v", s.Name, bad))
	}
	if s.Error, err = f.judgeError(ctx, try, err); err != nil {
		return nil, err
	}
	return f.failForGood(*s, try), nil
}

// save stores the outcome of a step and sends its messages, or ends the run.
func (f *flow) save(s stepOutcome, sends []FollowUp) error {
	if err := f.reserve(s.StepOutcome); err != nil {
		return err
	}
	if err := f.host.saveStep(s, sends); err != nil {
		return f.endLocking(err)
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.attempt, f.names[s.Name], f.technical[s.Name] = 1, true, s.isTechnical
	f.tried, f.lastRead, f.passed = nil, 0, len(f.delivered)
	if f.committing != "" || !slices.ContainsFunc(f.delivered, isOption) {
		f.awaited = nil
	}
	if f.newest != f.awaited {
		f.newest = nil
	}
	f.findUnreached()
	return nil
}

func callStep(ctx context.Context, run func(context.Context) (string, error)) (value string, err error) {
	defer func() {
		if p := recover(); p != nil {
			err = &PanicError{Value: p, Stack: debug.Stack()}
		}
	}()
	if value, err = run(ctx); err != nil {
		_ = err.Error() // that of a nil pointer panics
	}
	return value, err
}

// isCalledByStep reports whether this goroutine is in the function of a step, which may ignore the context that says so.
func isCalledByStep() bool {
	var callers [256]uintptr
	step := runtime.FuncForPC(reflect.ValueOf(callStep).Pointer()).Name()
	frames := runtime.CallersFrames(callers[:runtime.Callers(2, callers[:])])
	for {
		if frame, more := frames.Next(); frame.Function == step || !more {
			return frame.Function == step
		}
	}
}

// reserve counts the bytes of an outcome, or ends the run if it must not be saved.
func (f *flow) reserve(s StepOutcome) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.spoiled {
		return f.ended
	}
	if err := checkText("value", s.Value, MaxStepBytes); err != nil {
		return f.end(invalidStep("step %q cannot be saved: %v", s.Name, err))
	}
	size := f.bytes + len(s.Name) + len(s.Value) + len(s.Error)
	if size > f.maxBytes {
		return f.end(invalidStep("with step %q, the entries of the job would have %d bytes, and the limit is %d. "+
			adviceForBytes, s.Name, size, f.maxBytes))
	}
	f.bytes = size
	return nil
}

// leaveStep ends a running step, or with an empty name the saving of last failures.
func (f *flow) leaveStep(name string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.running--
	f.unfinished = slices.DeleteFunc(f.unfinished, func(s unfinishedStep) bool { return s.name == name })
	f.left.Broadcast()
}

// decode reads the value of an entry. An empty one leaves the zero value.
func (f *flow) decode(text string, into any, what, name string) error {
	if text == "" {
		return nil
	}
	if err := decodeSaved(text, into); err != nil {
		return f.endLocking(invalidStep("%s %q does not fit its type: %v", what, name, err))
	}
	return nil
}

// unsavedKey is the only field of the object that all libraries save for a value without JSON.
const unsavedKey = "$unsaved"

// unsavedValue is what a reader of the type any gets instead of a value that was not saved.
// So a handler that ignores the value continues, and one that asserts its type or encodes it fails.
type unsavedValue struct{ what string }

// Error says why there is no value.
func (v unsavedValue) Error() string {
	return fmt.Sprintf("the work has succeeded, but its value was not saved (%s). Return only the data that you need", v.what)
}

// MarshalJSON fails.
func (v unsavedValue) MarshalJSON() ([]byte, error) { return nil, v }

// canSkipValue reports whether a step whose value has the type T is done even if JSON rejects that value.
func canSkipValue[T any]() bool {
	return reflect.TypeFor[T]() == reflect.TypeFor[any]()
}

// unsavedText returns what a step saves instead of a value.
func unsavedText(what string) string {
	text, _ := json.Marshal(map[string]string{unsavedKey: what}) // strings cannot fail
	return string(text)
}

// findUnsaved reports whether a saved text comes from unsavedText.
func findUnsaved(text string) (unsavedValue, bool) {
	var fields map[string]string
	if !strings.Contains(text, unsavedKey) || json.Unmarshal([]byte(text), &fields) != nil {
		return unsavedValue{}, false
	}
	what, ok := fields[unsavedKey]
	return unsavedValue{what}, ok && len(fields) == 1
}

// decodeSaved is json.Unmarshal for the value of a step, or the result of a job. A reader without
// room for data, such as a struct{}, does not miss an unsaved value.
func decodeSaved(text string, into any) error {
	unsaved, ok := findUnsaved(text)
	if !ok {
		return json.Unmarshal([]byte(text), into)
	}
	if untyped, ok := into.(*any); ok {
		*untyped = unsaved
		return nil
	}
	t := reflect.TypeOf(into)
	for t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	if t.Size() == 0 {
		return nil
	}
	return unsaved
}
