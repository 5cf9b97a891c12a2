package fsm

import (
	"fmt"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/jobstate"
)

// A handler without compensations cleans up by catching a failure or its stop. These rules keep
// stops, timeouts and the end of a parent from skipping such a clean-up silently.

// These texts are stored with the job, so they must be the same in every version.
const (
	stopSwallowedError = `stop_swallowed: the job has got its stop at "%s", but keeps repeating that wait. ` +
		"Let the stop leave the loop, and retry the job. If the loop must go on after a stop, turn off stoppable for the wait"
	givenUpError = "given_up: the parent has stopped waiting for this child, which had saved steps and has failed again " +
		"before it could clean up. "
)

// isCleanUpCall reports whether a call may undo something after a caught failure, so that no stop
// must end it. A node cannot see where an except block ends. It takes the first call after a failure
// for a clean-up, and further calls up to the next wait unless the job has called their queue before.
// So a refund and the release of a seat both happen, but one failed page does not make a loop over
// 100 pages unstoppable.
func (s *state) isCleanUpCall(q *queue, m *jobstate.Message, w *fsmpb.Wait) bool {
	if w.Kind != fsmpb.StepKind_CALL || w.Rollback != nil || m.IsUnsettled() {
		return false
	}
	hasCalled, hasFailed := false, false
	for position, e := range s.stepsBackward(q, m) {
		isCall := e.Kind == fsmpb.StepKind_CALL
		switch {
		case jobstate.IsVoid(e):
		case hasFailed:
			if isCall && e.Queue == w.Queue {
				return false
			}
		case isFailure(e), isTimeout(e):
			if !hasCalled {
				return true
			}
			hasFailed = true
		case e.Kind == fsmpb.StepKind_SLEEP, e.ReadAfter != 0, uint32(position)+1 == w.Read:
			return false
		case isCall:
			hasCalled = true
		}
	}
	return hasFailed
}

// swallowsStop reports whether a loop goes on after its stop. A clean-up can repeat the stopped
// wait once, for example for a late payment, so the wait must have timed out since the stop.
func (s *state) swallowsStop(q *queue, m *jobstate.Message, w *fsmpb.Wait) bool {
	if m.Stop != jobstate.StopRecorded || !w.Stoppable || m.Source != "" {
		return false
	}
	hasLooped := false
	stop := s.newestStep(q, m, func(e *fsmpb.Step) bool {
		hasLooped = hasLooped || e.Name == w.Name && (isTimeout(e) || e.Kind == fsmpb.StepKind_SLEEP)
		return e.Kind == fsmpb.StepKind_STOP
	})
	return hasLooped && stop.GetName() == w.Name
}

// failSwallowedStop makes a job dead instead of beginning its wait.
func (s *state) failSwallowedStop(q *queue, m *jobstate.Message, w *fsmpb.Wait) {
	s.leave(q, m)
	s.kill(q, m, fmt.Sprintf(stopSwallowedError, w.Name))
}

// needsCleanUp reports whether only a child itself can undo its steps, because its call has no
// compensation. If its parent gives it up, it gets its stop and one more run. If that run fails, the
// child is dead instead of cancelled, so the parent's timeout still holds.
func (s *state) needsCleanUp(q *queue, m *jobstate.Message) bool {
	if !m.Began || m.Child != jobstate.OpenChild {
		return false
	}
	parent := s.content(q, m.Number).Parent
	in, p := s.locateParent(parent)
	return in == nil || s.stepNamed(in, &p, jobstate.CompensationPrefix+parent.Call) == nil
}

// staysDead reports whether a dead child outlasts its parent, so that an operator sees its steps.
// The rollback of a parent has undone them, unless the child had a stop to handle.
func (s *state) staysDead(q *queue, m *jobstate.Message, hasRolledBack bool) bool {
	if s.awaitsRetry(q, m) {
		return true
	}
	return m.Began && !m.IsSaga() && (!hasRolledBack || m.Stop != jobstate.NoStop)
}
