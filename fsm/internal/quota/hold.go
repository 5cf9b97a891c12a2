package quota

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
// used-up rate does. Begun jobs go on (see fsm/workflow.go). The hold ends when no job waits, when
// fewer than holds_from wait, resume or run, or when bytes are free.

// A hold needs minWaiting jobs that wait, whose steps are one of holdShare parts of their queue.
// That is less than the headroom before a stall.
const (
	minWaiting = 2
	holdShare  = 5
)

// WaitBegan runs after a job has begun a wait, whose end will add an entry. It takes the other
// waiting jobs to be as large.
func (all *Table) WaitBegan(q *queuestate.Queue, m *jobstate.Message) {
	from := max(minWaiting, uint64(q.Rec.OpenBytes)/holdShare/uint64(m.StepWeight()+limits.StepOverhead))
	if q.MayHold(from) && q.Rec.Steps.Waiting >= from {
		all.restrict(q)
		q.Rec.HoldsFrom = from
	}
}

// ReviewHold lets the end of the command look at a hold, although no bytes have changed.
func (all *Table) ReviewHold(q *queuestate.Queue) {
	if q.Rec.HoldsFrom != 0 {
		all.Change(q.Quota)
	}
}

func (all *Table) endHold(q *queuestate.Queue) {
	if q.Rec.HoldsFrom != 0 {
		all.queues.Touch(q)
		q.Rec.HoldsFrom = 0
	}
}

// A save cannot be rejected, because its step has run. So a queue whose jobs keep growing is stalled
// instead. It leases one job at a time. Once a job has advanced there, the queue delivers no other
// until that job has left, so only one job at a time can grow. A job that stays dead holds the stall,
// because otherwise each job could grow and die in turn.

// JobMayGrow runs before a step or a restart changes a job. The first one at the last limit gives
// all queues of the quota together a third of its usage as headroom. Beyond that, the job's queue
// is stalled until it is no larger than now, which is usually when that job has ended.
func (all *Table) JobMayGrow(q *queuestate.Queue) {
	if t := q.Quota; t.IsAt(queuestate.ForSteps) && t.Rec.Load().Ceiling == 0 {
		all.edit(t, func(rec *fsmpb.Quota) { rec.Ceiling = t.Open.Load() * 4 / 3 })
	}
	if q.Quota.IsAtCeiling() && !q.IsStalled() {
		all.restrict(q)
		q.Rec.StalledAbove = max(1, q.Rec.OpenBytes)
	}
}

func (all *Table) endStall(q *queuestate.Queue) {
	if q.IsStalled() {
		all.queues.Touch(q)
		q.Rec.StalledAbove, q.Rec.Draining = 0, 0
	}
}

// BeginDrain runs when a job advances. A stalled queue then takes that job to its end.
func (all *Table) BeginDrain(q *queuestate.Queue, m *jobstate.Message) {
	if q.IsStalled() && q.Rec.Draining == 0 {
		all.queues.Touch(q)
		q.Rec.Draining = m.Number
	}
}

// restrict runs before a queue is stalled or holds back new jobs, so that Settle can end that.
func (all *Table) restrict(q *queuestate.Queue) {
	all.queues.Touch(q)
	all.Change(q.Quota)
	if !q.IsRestricted() {
		q.Quota.Restricted = append(q.Quota.Restricted, q.Rec.Id)
	}
}
