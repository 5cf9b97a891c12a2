package fsm

import "slices"

// passes reports whether a job of q can write to a queue that has no room.
func (m *model) passes(q, to *modelQueue) bool {
	isFarTooFull := uint64(len(to.messages)) >= max(10*to.settings.MaxLength, 1_000) || m.isAt(to, 5)
	return m.limiterOf(q) != nil && to != q && !(isFarTooFull && slices.Contains(q.fullTargets, to.id))
}

func (m *model) lacksBytes(from, to *modelQueue) bool { return m.isAt(to, 2) && !m.hasShare(from, to) }

// awaitRoom stops the deliveries of a member if a queue whose limits it has passed is still full.
func (m *model) awaitRoom(q, to *modelQueue) {
	isFull := uint64(len(to.messages)) >= 2*to.settings.MaxLength || m.lacksBytes(q, to)
	if isFull && !slices.Contains(q.fullTargets, to.id) {
		m.note("a member has several full targets", len(q.fullTargets) > 0)
		q.fullTargets = append(q.fullTargets, to.id)
		m.wakeBy(q, "rate", m.now+1_000)
	}
}

// lookAtTargets forgets the full targets that have room or are gone.
func (m *model) lookAtTargets(q *modelQueue) {
	targets := q.fullTargets
	q.fullTargets = nil
	for _, to := range m.queues {
		if slices.Contains(targets, to.id) {
			m.awaitRoom(q, to)
		}
	}
	m.note("a full target stays full", len(q.fullTargets) > 0)
	m.note("a member delivers again after a full target", len(targets) > 0 && len(q.fullTargets) == 0)
}
