package fsm

import "github.com/fastqueue/fastqueue/fsm/internal/jobstate"

// A rollback waits for the children of its job, and none begins during a commit. These two rules
// keep children that have not got anywhere from delaying or defeating a stop.

// endsChildren reports whether the stop of a job treats the children of its call as a timeout would,
// so that they get no retries. The compensation of the call undoes whatever they have done. A job
// that gets no retry itself passes that on, because its parent waits for the whole family.
func (s *state) endsChildren(q *queue, m *jobstate.Message) bool {
	if !m.TakesStop() {
		return false
	}
	return m.MustEnd || m.MustRollBack() && s.hasOptions(q, m, m.WaitName)
}

// withdrawCommit runs before a stop. It voids the commit of a call that cannot have had an effect,
// and cancels its children in the same write, so that no worker can take one in between.
// The children of a repeated call look new, but their predecessors have run.
func (s *state) withdrawCommit(q *queue, m *jobstate.Message) {
	isUntouched := m.WaitsOn == jobstate.OnChildren && m.Open == m.Items && m.Links >= m.Open
	if !isUntouched || !m.Stoppable || !m.CommitsWith(m.WaitName) {
		return
	}
	call := s.stepNamed(q, m, m.WaitName)
	if call.RepeatedAfter != 0 {
		return
	}
	queues, children := make([]*queue, len(call.Children)), make([]jobstate.Message, len(call.Children))
	for i, number := range call.Children {
		queues[i], children[i] = s.locate(s.byID[s.link(m.Number, number).GetQueue()], number)
		if queues[i] == nil || children[i].Deliveries > 0 || children[i].Child != jobstate.OpenChild {
			return
		}
	}
	for i := range children {
		s.moved += s.moveCost(&children[i])
		s.finish(queues[i], &children[i], jobstate.Cancelled, "")
	}
	s.withdrawn += len(children)
	s.declineCommit(q, m)
}
