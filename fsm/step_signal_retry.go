package fsm

import (
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/jobstate"
)

// If a job dies of a signal that its handler cannot read, either the code or the signal is wrong. So
// a retry keeps the signal for the corrected code, unless a corrected signal has come. An operator
// drops it by naming it in a redo.

// fatalSignal returns the signal of which a job has died, or nil.
func (s *state) fatalSignal(q *queue, m *jobstate.Message) *fsmpb.Step {
	if m.Cause == 0 {
		return nil
	}
	if e := s.step(q, m, m.Cause-1); e.Kind == fsmpb.StepKind_SIGNAL {
		return e
	}
	return nil
}

// isCorrected reports whether a newer signal replaces the one at a position. Sends are separate
// pieces of work, and so are the signals of a loop, which has read an earlier one with that name.
func (s *state) isCorrected(q *queue, m *jobstate.Message, position uint16, signal *fsmpb.Step) (hasNewer bool) {
	for other, e := range s.stepsBackward(q, m) {
		if e.Kind != fsmpb.StepKind_SIGNAL || e.Name != signal.Name || jobstate.IsVoid(e) {
			continue
		}
		if other < position {
			return false
		}
		hasNewer = hasNewer || other > position
	}
	return hasNewer && !isSend(signal)
}
