package fsm

import (
	"slices"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// passes reports whether a job of q can write to a queue that has no room.
func (m *model) passes(q, to *modelQueue) bool {
	if q.watch.GetStuck() {
		return to != q
	}
	isFarTooFull := uint64(len(to.messages)) >= max(10*to.settings.MaxLength, 1_000) || m.isAt(to, 5)
	return m.limiterOf(q) != nil && to != q && !(isFarTooFull && slices.Contains(q.fullTargets, to.id))
}

// waitsForTargets reports whether the full targets of a queue keep it from delivering.
func (q *modelQueue) waitsForTargets() bool {
	return len(q.fullTargets) > 0 && (!q.watch.GetStuck() || q.count("leased") > 0)
}

func (m *model) lacksBytes(from, to *modelQueue) bool { return m.isAt(to, 2) && !m.hasShare(from, to) }

// awaitRoom stops the deliveries of a member if a queue whose limits it has passed is still full.
func (m *model) awaitRoom(q, to *modelQueue) {
	isFull := uint64(len(to.messages)) >= 2*to.settings.MaxLength || m.lacksBytes(q, to)
	if isFull {
		q.watch = nil
	}
	if isFull && !slices.Contains(q.fullTargets, to.id) {
		m.note("a member has several full targets", len(q.fullTargets) > 0)
		q.fullTargets = append(q.fullTargets, to.id)
		m.wakeBy(q, "rate", m.now+1_000)
	}
}

// lookAtTargets forgets the full targets that have room or are gone.
func (m *model) lookAtTargets(q *modelQueue) {
	targets, before := q.fullTargets, q.watch
	q.fullTargets, q.watch = nil, nil
	for _, to := range m.queues {
		if slices.Contains(targets, to.id) {
			m.awaitRoom(q, to)
		}
	}
	if len(q.fullTargets) > 0 {
		q.watch = m.watchTargets(q, before)
	}
	m.note("a full target stays full", len(q.fullTargets) > 0)
	m.note("a member delivers again after a full target", len(targets) > 0 && len(q.fullTargets) == 0)
}

// watchTargets compares the full targets of a queue with the previous look, which can be nil.
func (m *model) watchTargets(q *modelQueue, before *fsmpb.FullTargetWatch) *fsmpb.FullTargetWatch {
	watch, isTooFull := &fsmpb.FullTargetWatch{}, false
	for _, to := range m.queues {
		if slices.Contains(q.fullTargets, to.id) {
			watch.Jobs += uint64(len(to.messages))
			isTooFull = isTooFull || m.isTooFullFor(q, to)
		}
	}
	watch.Stuck = before.GetStuck() || before != nil && watch.Jobs >= before.Jobs && !isTooFull
	m.note("a member runs beside a full target that does not shrink", watch.Stuck)
	return watch
}

// isTooFullFor reports whether a queue is so full that q must not run jobs beside it.
func (m *model) isTooFullFor(q, to *modelQueue) bool {
	if uint64(len(to.messages)) >= max(5*to.settings.MaxLength, 500) {
		return true
	}
	if !m.isAt(to, 3) {
		return false
	}
	return m.quotaOf(q) != m.quotaOf(to) || m.openBytes(to) >= m.openBytes(q) || m.openBytes(to) >= m.quotaOf(to).MaxBytes
}
