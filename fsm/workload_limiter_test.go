package fsm

import (
	"cmp"
	"math/rand/v2"
	"slices"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

const workloadLimiter = "api"

// addLimiter makes most queues members of a limiter. It also adds what can keep or waste a slot:
// priorities, batch handlers, crashes that lead to isolation, and moves.
func (w *workload) addLimiter(r *rand.Rand) {
	w.limiter = &fsmpb.QueueSettings{
		Limiter: 1, MaxLeased: anyOf[uint64](r, 1, 2, 6, 0), MaxLeasedPerGroup: anyOf[uint64](r, 0, 1, 2),
		MaxPerSecond: anyOf[uint32](r, 0, 0, 3), MaxPerPeriod: anyOf[uint32](r, 0, 0, 20),
		MaxPerPeriodPerGroup: anyOf[uint32](r, 0, 0, 2), RatePeriodS: 5,
	}
	w.priorities, w.crashes = r.IntN(2) == 0, r.IntN(3) == 0
	for i := range w.queues {
		q := &w.queues[i]
		if r.IntN(5) > 0 {
			q.settings.LimitedBy = workloadLimiter
		}
		q.batches = r.IntN(4) == 0
	}
	for i := range w.stages {
		s := &w.stages[i]
		canMove := i+1 < len(w.queues) && len(s.waits) == 0 && !s.rollsBack && !w.isChild(i)
		if canMove && w.queues[i].settings.Fifo == w.queues[i+1].settings.Fifo && r.IntN(4) == 0 {
			s.movesTo = w.moveTarget(i)
		}
	}
}

func (w *workload) isChild(index int) bool {
	return slices.ContainsFunc(w.stages, func(s stage) bool {
		return slices.ContainsFunc(s.waits, func(wait stageWait) bool { return slices.Contains(wait.children, index) })
	})
}

// moveTarget adds a queue in which the jobs of a stage end. Its own queue keeps the workload free of cycles.
func (w *workload) moveTarget(index int) string {
	from := w.queues[index]
	to := workloadQueue{name: from.name + "-moved", slots: 2, settings: &fsmpb.QueueSettings{
		MaxLength: 3, Fifo: from.settings.Fifo, LimitedBy: workloadLimiter,
	}}
	w.queues = append(w.queues, to)
	return to.name
}

// checkLimiter compares the jobs that the workers hold with the limits, after a receive from a member.
func (r *workloadRun) checkLimiter(received []*workloadJob) {
	var running []*workloadJob
	for i, q := range r.queues {
		if q.settings.GetLimitedBy() != "" {
			running = append(running, r.running[i]...)
		}
	}
	if limit := r.limiter.MaxLeased; limit > 0 && uint64(len(running)) > limit {
		r.t.Fatalf("the members run %d jobs, and the limit is %d", len(running), limit)
	}
	for _, j := range received {
		inGroup := slices.DeleteFunc(slices.Clone(running), func(other *workloadJob) bool { return other.group != j.group })
		if limit := r.limiter.MaxLeasedPerGroup; j.group != "" && limit > 0 && uint64(len(inGroup)) > limit {
			r.t.Fatalf("the members run %d jobs of %s, and the limit is %d", len(inGroup), j.group, limit)
		}
	}
	for _, q := range r.fsm.state.queues {
		r.sawTicket = r.sawTicket || len(q.Rec.Limiter.GetLine()) > 0 || q.Rec.WaitingGroups > 0
	}
}

// waitsForBatch reports whether a batch handler still collects jobs.
func (r *workloadRun) waitsForBatch(i int) bool {
	q, jobs := r.queues[i], r.running[i]
	return q.batches && len(jobs) > 0 && len(jobs) < cmp.Or(q.slots, 4) && r.now-jobs[0].receivedMS < 3_000
}

// crashesOrIsolates lets the first two leases of some jobs expire. A worker that has other jobs then
// requeues such a job, as the libraries do with a job that must run alone. It reports whether the slot is free.
func (r *workloadRun) crashesOrIsolates(queue string, j *workloadJob) bool {
	switch {
	case r.crashes && j.receipt.Number%17 == 0 && j.crashes < 2:
		j.crashes++
		r.fits(queue, &fsmpb.Operation{Change: &fsmpb.VisibilityChange{Receipt: j.receipt}})
	case j.isIsolated && j.requeues < 3:
		j.requeues++
		r.giveBack(queue, &fsmpb.MessageReturn{Receipt: j.receipt, NotBegun: true, DelayS: new(uint32(2))})
	default:
		return false
	}
	r.progress++
	return true
}

// move reports whether a job has moved. Otherwise its worker waits for room.
func (r *workloadRun) move(queue string, j *workloadJob, to string) bool {
	err := r.must(returnJobs(queue, &fsmpb.MessageReturn{Receipt: j.receipt, Queue: to})).GetReturn().Messages[0].Error
	if err != nil && err.Code != errcode.TargetFull {
		r.t.Fatalf("a move from %s: %v", queue, err)
	}
	if err == nil {
		r.progress++
	}
	return err == nil
}
