package fsm

import (
	"github.com/fastqueue/fastqueue/fsm/internal/jobstate"
)

// internal/quota/hold.go begins and ends holds and stalls. This file has their effect on deliveries.

// allowedStarts returns how many jobs that do not resume can be delivered now.
func (q *queue) allowedStarts(now int64) uint64 {
	if q.Rec.HoldsFrom != 0 {
		return 0
	}
	deliveries, _ := q.Allowed(now)
	return deliveries
}

// deliversInStall reports whether a stalled queue may lease a job now.
func (s *state) deliversInStall(q *queue) bool {
	if q.Rec.Leased > 0 {
		return false
	}
	if q.Rec.Draining == 0 {
		return true
	}
	_, _, ok := s.nextToDrain(q)
	return ok
}

// nextToDrain is next for a queue that takes one job to its end. Rates, holds and pauses still apply,
// and in a FIFO queue, older jobs of its group come first.
func (s *state) nextToDrain(q *queue) (*jobstate.Group, jobstate.Message, bool) {
	m, ok := s.stored(q, q.Rec.Draining)
	if !ok || m.State != jobstate.Ready {
		return nil, jobstate.Message{}, false
	}
	g := s.groupOf(q, &m)
	if q.IsFIFO() {
		m = s.messageOf(q, g, s.first(q, g))
	}
	mayStart := m.Resumes || !g.Rec.Limited && q.allowedStarts(s.Now) > 0
	isPaused := g.Rec.Paused || g.Hash == 0 && q.Rec.PlainPause != nil
	return g, m, mayStart && g.Rec.Held == 0 && !isPaused && !g.Rec.Waits
}
