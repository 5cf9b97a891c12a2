package client

import (
	"errors"
	"strings"
	"sync"
)

// isLastFailure reports whether a step that has failed has no attempt left.
func (f *flow) isLastFailure(o stepOptions) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return o.attempts > 0 && f.attempt >= o.attempts || f.isLastAttempt()
}

// lostLastAttempt returns the reason if a step has no attempt left, and the last one could not save its failure.
// Otherwise it returns "".
func (f *flow) lostLastAttempt(o stepOptions) string {
	f.mu.Lock()
	defer f.mu.Unlock()
	if o.attempts <= 0 || f.attempt <= o.attempts || len(f.failures) == 0 {
		return ""
	}
	if last := f.failures[len(f.failures)-1].Error; last == "lease_expired" || strings.Contains(last, "time limit") {
		return last
	}
	return ""
}

// lastFailures are the failures of steps that wait for the other running steps. So a job that compensates knows all
// that there is to undo, and no later run begins one of those steps again.
type lastFailures struct {
	outcomes []StepOutcome // guarded by the mutex of the flow
	save     func() error  // each step calls it, and it returns when all are saved
}

// failForGood hands in the last failure of a running step.
func (f *flow) failForGood(s StepOutcome) *lastFailures {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.failing == nil {
		f.failing = &lastFailures{save: sync.OnceValue(f.saveFailures)}
		f.running++
	}
	f.failing.outcomes = append(f.failing.outcomes, s)
	return f.failing
}

func (f *flow) saveFailures() error {
	defer f.leaveStep()
	outcomes, err := f.awaitOtherSteps()
	for _, s := range outcomes {
		if err = f.save(s); err != nil && !errors.Is(err, errReplay) {
			break
		}
	}
	return err
}

// awaitOtherSteps returns the failures to save, or the end of the run if another step has caused that.
func (f *flow) awaitOtherSteps() ([]StepOutcome, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for f.running > 1 {
		f.left.Wait()
	}
	outcomes := f.failing.outcomes
	if f.failing = nil; f.ended != nil && f.ended.err != errReplay {
		return nil, f.ended
	}
	for _, s := range outcomes {
		f.failedWith[s.Name] = outcomes[0].Name // a retry voids that one and those after it
	}
	return outcomes, nil
}
