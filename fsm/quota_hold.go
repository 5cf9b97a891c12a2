package fsm

import (
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/jobstate"
	"github.com/fastqueue/fastqueue/fsm/internal/queuestate"
	"github.com/fastqueue/fastqueue/fsm/limits"
)

// A job that waits needs no worker, so a whole backlog of workflows can begin at once. With a record
// of 256 bytes for each job of 128, it would reach the last limit of its quota before any job ends.
//
// So at 1.5 times max_bytes, a queue that its waiting jobs have grown holds back new jobs, as a
// used-up rate does. Begun jobs go on (see workflow.go). The hold ends when no job waits, when
// fewer than holds_from wait, resume or run, or when bytes are free.

// A hold needs minWaiting jobs that wait, whose steps are one of holdShare parts of their queue.
// That is less than the headroom before a stall.
const (
	minWaiting = 2
	holdShare  = 5
)

// waitBegan runs after a job has begun a wait, whose end will add an entry. It takes the other
// waiting jobs to be as large.
func (s *state) waitBegan(q *queue, m *jobstate.Message) {
	from := max(minWaiting, uint64(q.Rec.OpenBytes)/holdShare/uint64(m.StepWeight()+limits.StepOverhead))
	if q.MayHold(from) && q.Rec.Steps.Waiting >= from {
		s.restrict(q)
		q.Rec.HoldsFrom = from
	}
}

// reviewHold lets the end of the command look at a hold, although no bytes have changed.
func (s *state) reviewHold(q *queue) {
	if q.Rec.HoldsFrom != 0 {
		s.quotas.Change(q.Quota)
	}
}

func (s *state) endHold(q *queue) {
	if q.Rec.HoldsFrom != 0 {
		s.touch(q)
		q.Rec.HoldsFrom = 0
	}
}

// allowedStarts returns how many jobs that do not resume can be delivered now.
func (q *queue) allowedStarts(now int64) uint64 {
	if q.Rec.HoldsFrom != 0 {
		return 0
	}
	deliveries, _ := q.Allowed(now)
	return deliveries
}

// A save cannot be rejected, because its step has run. So a queue whose jobs keep growing is stalled
// instead. It leases one job at a time. Once a job has advanced there, the queue delivers no other
// until that job has left, so only one job at a time can grow. A job that stays dead holds the stall,
// because otherwise each job could grow and die in turn.

// jobMayGrow runs before a step or a restart changes a job. The first one at the last limit gives
// all queues of the quota together a third of its usage as headroom. Beyond that, the job's queue
// is stalled until it is no larger than now, which is usually when that job has ended.
func (s *state) jobMayGrow(q *queue) {
	if t := q.Quota; t.IsAt(queuestate.ForSteps) && t.Rec.Load().Ceiling == 0 {
		s.editQuota(t, func(rec *fsmpb.Quota) { rec.Ceiling = t.Open.Load() * 4 / 3 })
	}
	if q.Quota.IsAtCeiling() && !q.IsStalled() {
		s.restrict(q)
		q.Rec.StalledAbove = max(1, q.Rec.OpenBytes)
	}
}

func (s *state) endStall(q *queue) {
	if q.IsStalled() {
		s.touch(q)
		q.Rec.StalledAbove, q.Rec.Draining = 0, 0
	}
}

// beginDrain runs when a job advances.
func (s *state) beginDrain(q *queue, m *jobstate.Message) {
	if q.IsStalled() && q.Rec.Draining == 0 {
		s.touch(q)
		q.Rec.Draining = m.Number
	}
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
