package clienttest

import (
	"encoding/json" // v1, as package client uses for users' values
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/internal/dryrun"
)

// RunOption gives a job of Run what it waits for.
type RunOption func(*world)

// WithSignal gives the next WaitFor with a name the JSON of a value. Repeat it for each turn of a loop.
// A WaitAny gets its signals in the order of these options. The value ErrTimeout lets one wait time out.
func WithSignal(name string, value any) RunOption {
	return func(w *world) { w.signals = append(w.signals, signal{name, value}) }
}

// WithMessage is WithSignal for the body of a message with client.IfExistsSignal.
func WithMessage(body string) RunOption { return WithSignal(client.MessageSignal, messageBody(body)) }

type messageBody string

type signal struct {
	name  string
	value any
}

// ErrTimeout is the outcome for WithChildren of a child that the timeout of its call cancels, and
// the value for WithSignal of a wait that times out.
var ErrTimeout = errors.New("timeout")

// WithChildren sets how the children of the named call end, in their order. An error makes a child dead. Any other
// value becomes its result in JSON, and nil means no result. Only the error of client.GiveUp rolls the
// parent back, and any other one stands for a child that has used up its attempts.
func WithChildren(name string, outcomes ...any) RunOption {
	return func(w *world) { w.children[name] = outcomes }
}

// world stands in for the clock, the producers and the other workers.
type world struct {
	signals     []signal // in the order of their options
	children    map[string][]any
	stop        *stop // nil: none, or the job has got it
	maxRestarts int
	sent        []client.FollowUp
	timeouts    int // and sleeps

	job           *client.Delivery // for the next run
	restarts      int64
	stopError     client.StoppedError
	compensations map[string]client.Message // by the name of their step or call
}

// endWait returns the entries that a cluster would add by the end of a wait. saved has those of this run.
func (w *world) endWait(o client.ReturnOptions, run dryrun.Outcome, saved []client.StepEntry) ([]client.StepEntry, error) {
	e := client.StepEntry{Kind: o.Wait.Kind, Name: o.Wait.Name, Time: time.Now(), ReplayMs: run.ReplayMs}
	names := append([]string{e.Name}, o.Wait.OtherNames...)
	next := slices.IndexFunc(w.signals, func(s signal) bool { return slices.Contains(names, s.name) })
	switch {
	case w.stop.reach(names...) && w.rollbackState().canRollBack():
		return nil, dryrun.ErrStopped
	case run.Stoppable && w.swallowsStop(e.Name):
		return nil, fmt.Errorf("%w: the job has got its stop at %q, but keeps repeating that wait", errStopSwallowed, e.Name)
	case w.stop.reach(names...) && run.Stoppable && !cleansUp(slices.Concat(w.job.Steps, saved), o.Wait):
		e = w.recordStop(e.Kind, e.Name)
		e.OtherNames, e.ReplayMs = append(e.OtherNames, names[1:]...), run.ReplayMs
		return []client.StepEntry{e}, nil
	case e.Kind == client.KindCall:
		e.Hashes, e.Meta = run.Hashes, run.Meta
		return w.endCall(e, o)
	case e.Kind == client.KindSignal && next >= 0 && w.signals[next].value != ErrTimeout:
		s := w.signals[next]
		w.signals = slices.Delete(w.signals, next, next+1)
		e.Name = s.name
		var err error
		if body, ok := s.value.(messageBody); ok {
			e.Value, e.Sent = string(body), 1
		} else if e.Value, err = encode(e.Name, s.value); err != nil {
			return nil, err
		}
		return []client.StepEntry{e}, nil
	case e.Kind == client.KindSignal:
		e.Kind, e.OtherNames = client.KindTimeout, append(e.OtherNames, names[1:]...)
		if next >= 0 {
			w.signals = slices.Delete(w.signals, next, next+1)
		}
	}
	if w.timeouts++; w.timeouts > client.MaxSteps { // a wait without a deadline reserves no entry
		return nil, fmt.Errorf("wait %q has timed out again and again: give Run a WithSignal", e.Name)
	}
	if e.Began = new(e.Time); o.Delay != nil {
		e.Time = e.Time.Add(*o.Delay)
	}
	return []client.StepEntry{e}, nil
}

func (w *world) endCall(call client.StepEntry, o client.ReturnOptions) ([]client.StepEntry, error) {
	wait, outcomes := o.Wait, w.children[call.Name]
	if len(outcomes) != len(wait.Children) {
		return nil, fmt.Errorf("call %q has %d children and %d outcomes: give Run a WithChildren with one for each",
			call.Name, len(wait.Children), len(outcomes))
	}
	call.Queue = wait.Queue
	var ends []client.StepEntry
	for i, outcome := range outcomes {
		w.sent = append(w.sent, client.FollowUp{Queue: wait.Queue, Message: wait.Children[i]})
		e := client.StepEntry{Kind: client.KindChild, Name: call.Name, Time: call.Time, Index: new(i), MessageID: messageID(1 + len(w.sent))}
		var err error
		if failure, ok := outcome.(error); errors.Is(failure, ErrTimeout) {
			if o.Delay == nil {
				return nil, fmt.Errorf("call %q has no timeout, so its child cannot end with ErrTimeout", call.Name)
			}
			e.Error = ErrTimeout.Error()
		} else if ok {
			e.Error = "dead: " + failure.Error()
			e.Technical = !dryrun.IsDecision(failure)
		} else if e.Value, err = encode(call.Name, outcome); err != nil {
			return nil, err
		}
		call.Children, ends = append(call.Children, e.MessageID), append(ends, e)
	}
	return append([]client.StepEntry{call}, ends...), nil
}

func encode(name string, value any) (string, error) {
	if value == nil {
		return "", nil
	}
	text, err := json.Marshal(value)
	if err != nil {
		return "", fmt.Errorf("the value for %q is not JSON: %w", name, err)
	}
	return string(text), nil
}

func messageID(number int) string { return fmt.Sprintf("00000000-0000-0000-0000-%012x", number) }
