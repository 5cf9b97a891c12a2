package fsm

// A rollback waits for the children of its job, and none begins during a commit. These two rules
// keep children that have not got anywhere from delaying or defeating a stop.

// endsChildren reports whether the stop of a job treats the children of its call as a timeout would,
// so that they get no retries. The compensation of the call undoes whatever they have done. A job
// that gets no retry itself passes that on, because its parent waits for the whole family.
func (s *state) endsChildren(q *queue, m *message) bool {
	if !m.takesStop() {
		return false
	}
	return m.mustEnd || m.mustRollBack() && s.hasOptions(q, m, m.waitName)
}

// withdrawCommit runs before a stop. It voids the commit of a call that cannot have had an effect,
// and cancels its children in the same write, so that no worker can take one in between.
// The children of a repeated call look new, but their predecessors have run.
func (s *state) withdrawCommit(q *queue, m *message) {
	isUntouched := m.waitsOn == onChildren && m.open == m.items && m.links >= m.open
	if !isUntouched || !m.stoppable || !m.commitsWith(m.waitName) {
		return
	}
	call := s.stepNamed(q, m, m.waitName)
	if call.RepeatedAfter != 0 {
		return
	}
	queues, children := make([]*queue, len(call.Children)), make([]message, len(call.Children))
	for i, number := range call.Children {
		queues[i], children[i] = s.locate(s.byID[s.link(m.number, number).GetQueue()], number)
		if queues[i] == nil || children[i].deliveries > 0 || children[i].child != openChild {
			return
		}
	}
	for i := range children {
		s.moved += s.moveCost(&children[i])
		s.finish(queues[i], &children[i], cancelled, "")
	}
	s.withdrawn += len(children)
	s.declineCommit(q, m)
}
