package client

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/fastqueue/fastqueue/client/internal/joboutput"
)

// judgeError returns the text of a step's error if that is its last failure. Otherwise it ends the run.
func (f *flow) judgeError(ctx context.Context, s *stepRun, err error) (string, error) {
	if end, ok := errors.AsType[*runEnded](err); ok && end.wait != nil && ctx.Err() == nil {
		// The step has waited in another goroutine and without its own context, unseen by enter.
		f.mu.Lock()
		defer f.mu.Unlock()
		return "", f.rejectNested(end.wait.Wait.Kind, end.wait.Wait.Name)
	}
	ended, interrupted := f.endThatCaused(err), f.host.interruption(err)
	verdict := returnAfter(err)
	isCancelled := ctx.Err() == context.Canceled && interrupted == nil
	if isCancelled && !verdict.Dead {
		ended = f.endThatCaused(ctx.Err()) // not every library wraps the error of its context
	}
	if ctx.Err() != nil && interrupted == nil {
		f.recordCancelled(s)
	}
	switch {
	case ended != nil && interrupted == nil:
		f.takeBackTry(s) // the failure or wait of another goroutine must not use it
		return "", ended
	case ended != nil && !isWait(ended):
		return "", ended
	case verdict.Dead:
	case interrupted != nil:
		return "", f.endTry(s, interrupted)
	case verdict.Error == "" || !f.isLastFailure(s):
		if _, namesStep := err.(timedOut); !namesStep {
			err = fmt.Errorf("step %q: %w", s.Name, err)
		}
		return "", f.endTry(s, err)
	}
	// A function that was cut off, or has a second error, cannot know that it has had no effect.
	_, isLate := err.(timedOut)
	wasCutOff := isLate || ctx.Err() != nil || interrupted != nil
	if f.isCommit(s.Name) && (!rollsBack(err) || wasCutOff || len(joined(err)) > 1) {
		return "", f.commitUnknown(s.Name, verdict.Error)
	}
	s.isNewFailure, s.hasGivenUp = !verdict.Dead, rollsBack(err) && !wasCutOff
	return verdict.Error, nil
}

// outlastWaits returns the context for a step. It ends with ctx, except if the run has ended with a
// wait: an errgroup then cancels the steps beside that wait, and they would repeat their effects.
func (f *flow) outlastWaits(ctx context.Context) (_ context.Context, release func()) {
	if ctx.Done() == f.runCtx.Done() || ctx.Err() != nil {
		return ctx, func() {}
	}
	own, endDeadline := context.WithoutCancel(ctx), func() {}
	if deadline, ok := ctx.Deadline(); ok {
		own, endDeadline = context.WithDeadline(own, deadline)
	}
	own, cancel := context.WithCancelCause(own)
	stopRun := context.AfterFunc(f.runCtx, func() { cancel(context.Cause(f.runCtx)) })
	stopHandler := context.AfterFunc(ctx, func() {
		f.mu.Lock()
		defer f.mu.Unlock()
		if ctx.Err() == context.Canceled && (f.ended == nil || f.ended.wait == nil || f.isRollbackDue) {
			cancel(context.Cause(ctx))
		}
	})
	return own, func() {
		stopRun()
		stopHandler()
		cancel(nil)
		endDeadline()
	}
}

func isWait(err error) bool {
	end, ok := err.(*runEnded)
	return ok && end.wait != nil
}

// endThatCaused returns the end of the run if a step has failed only because of it, as when an errgroup cancels the
// other steps. Otherwise it returns nil.
func (f *flow) endThatCaused(err error) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.ended != nil && (errors.Is(err, context.Canceled) || errors.Is(err, ErrRunEnded)) {
		return f.ended
	}
	return nil
}

// lastFailures are the failures of steps that wait for the other running steps. So a job that compensates knows all
// that there is to undo, and no later run begins one of those steps again.
type lastFailures struct {
	outcomes []stepOutcome // guarded by the mutex of the flow
	unstored []stepTry     // the outcomes that the counters of the cluster lack; same mutex
	save     func() error  // each step calls it, and it returns when all are saved

	// insteadOfRestart ends a run whose restart would drop the failures unseen. The next run gets
	// a new failure. An older one makes the job dead, or the runs might never end.
	insteadOfRestart error
}

// failForGood hands in the last failure of a running step.
func (f *flow) failForGood(s StepOutcome, try *stepRun) *lastFailures {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.failing == nil {
		f.failing = &lastFailures{save: sync.OnceValue(f.saveFailures)}
		f.failing.insteadOfRestart = fmt.Errorf("step %q has failed beside a restart: %s", s.Name, s.Error)
		if !try.isNewFailure {
			f.failing.insteadOfRestart = fatal(f.failing.insteadOfRestart)
		}
		f.running++
	}
	f.failing.outcomes = append(f.failing.outcomes, stepOutcome{
		StepOutcome: s, isTechnical: !try.hasGivenUp, replayMs: try.replayMs,
		hadNoEffect: f.committing == s.Name, // no other failure of a commit is saved
	})
	if try.Error == "" {
		try.Error = s.Error
		try.markTechnical(!try.hasGivenUp)
		f.failing.unstored = append(f.failing.unstored, try.stepTry)
	}
	return f.failing
}

func (f *flow) saveFailures() error {
	defer f.leaveStep("")
	outcomes, err := f.awaitOtherSteps()
	for _, s := range outcomes {
		if err = f.save(s, nil); err != nil && !errors.Is(err, errReplay) {
			break
		}
	}
	return err
}

// awaitOtherSteps returns the failures to save, or the end of the run if another step has caused that.
// Failures that cannot be saved at once go into their counters, so that their steps do not run again.
func (f *flow) awaitOtherSteps() ([]stepOutcome, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for f.running > 1 || f.ended != nil && len(f.failing.unstored) > 0 {
		if len(f.failing.unstored) > 0 {
			f.storeFailure()
		} else {
			f.left.Wait()
		}
	}
	outcomes, insteadOfRestart := f.failing.outcomes, f.failing.insteadOfRestart
	if f.failing = nil; f.ended != nil && f.ended.err != errReplay {
		if f.ended.wait.is(KindRestart) {
			_ = f.end(insteadOfRestart)
		}
		return nil, f.ended
	}
	for _, s := range outcomes {
		f.failedWith[s.Name] = outcomes[0].Name // a retry voids that one and those after it
	}
	return outcomes, nil
}

// storeFailure writes the next last failure into its counter. The caller holds the mutex, which
// storeFailure unlocks in between.
func (f *flow) storeFailure() {
	try := f.failing.unstored[0]
	f.failing.unstored = f.failing.unstored[1:]
	f.mu.Unlock()
	err := f.host.saveTry(try, rollbackOptions{})
	f.mu.Lock()
	if err != nil {
		_ = f.end(err)
	}
}

// A failure is technical unless a handler has decided to give up, or a deadline has passed. A worker
// marks such failures, so that the cluster rolls nothing back for them.

// stepOutcome is a StepOutcome with what only a worker knows.
type stepOutcome struct {
	StepOutcome
	isTechnical bool
	hadNoEffect bool  // it is the GiveUp of a commit
	isParallel  bool  // see flow.isParallel
	replayMs    int64 // see StepEntry.ReplayMs
	output      joboutput.Part
}

// isDecision reports whether a decision or a deadline has made err the end of its job.
func isDecision(err error) bool {
	return rollsBack(err) && slices.ContainsFunc(joined(err), func(part error) bool {
		decided, ok := errors.AsType[*jobError](part)
		return ok && decided.dead && !decided.isTechnical
	})
}

// isDecidedFailure reports whether err is the timeout of a wait, or the failure of a step or call
// that is not technical. For a call, one such child is enough. The caller holds the mutex.
func (f *flow) isDecidedFailure(err error) bool {
	if step, ok := errors.AsType[*StepFailedError](err); ok {
		return !f.technical[step.Name]
	}
	if child, ok := errors.AsType[*ChildFailedError](err); ok {
		isDecided := func(e *StepEntry) bool { return e.Error != "" && !e.Technical }
		return slices.ContainsFunc(f.children[child.Name], isDecided)
	}
	_, isTimeout := errors.AsType[*SignalTimeoutError](err)
	return isTimeout
}

// markTechnical keeps the mark of a last failure that waits in its counter, which has no field for
// it. The step never runs again, so the count is free for that purpose: 0 means a decision.
func (t *stepTry) markTechnical(isTechnical bool) {
	if isTechnical {
		t.Count = max(t.Count, 1)
	} else {
		t.Count = 0
	}
}

// isMarkedTechnical reads the mark of a counter that has an Error.
func (t *stepTry) isMarkedTechnical() bool { return t.Count > 0 }
