package fsm

import "github.com/fastqueue/fastqueue/fsm/internal/jobstate"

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
	from := max(minWaiting, uint64(q.Rec.OpenBytes)/holdShare/uint64(m.StepWeight()+jobstate.StepOverhead))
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
