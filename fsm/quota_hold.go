package fsm

import "github.com/fastqueue/fastqueue/fsm/fsmpb"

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

func (t *quota) isCrowded() bool {
	return t.isAt(forSends) && 2*t.open.Load() >= 3*t.rec.Load().MaxBytes
}

// mayHold reports whether a hold helps. Children are never held back, because their parents wait.
func (q *queueRecord) mayHold(from uint64) bool {
	steps := q.rec.Steps
	hasMany := steps.GetWaiting() > 0 && steps.Waiting+steps.Resuming+q.rec.Leased >= from
	return q.quota.isCrowded() && hasMany && steps.GetChildren() == 0
}

// waitBegan runs after a job has begun a wait, whose end will add an entry. It takes the other
// waiting jobs to be as large.
func (s *state) waitBegan(q *queue, m *message) {
	from := max(minWaiting, uint64(q.rec.OpenBytes)/holdShare/uint64(m.stepWeight()+stepOverhead))
	if q.mayHold(from) && q.rec.Steps.Waiting >= from {
		s.restrict(q)
		q.rec.HoldsFrom = from
	}
}

// reviewHold lets the end of the command look at a hold, although no bytes have changed.
func (s *state) reviewHold(q *queue) {
	if q.rec.HoldsFrom != 0 {
		s.quotas.change(q.quota)
	}
}

func (s *state) endHold(q *queue) {
	if q.rec.HoldsFrom != 0 {
		s.touch(q)
		q.rec.HoldsFrom = 0
	}
}

// allowedStarts returns how many jobs that do not resume can be delivered now.
func (q *queue) allowedStarts(now int64) uint64 {
	if q.rec.HoldsFrom != 0 {
		return 0
	}
	deliveries, _ := q.allowed(now)
	return deliveries
}

// heldBack returns the number of ready jobs that wait for the end of a hold.
func heldBack(q *fsmpb.Queue) uint64 {
	if q.HoldsFrom == 0 {
		return 0
	}
	return q.Ready - q.Steps.GetResuming()
}
