package client

import (
	"errors"
	"slices"

	"github.com/fastqueue/fastqueue/client/internal/joboutput"
)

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
