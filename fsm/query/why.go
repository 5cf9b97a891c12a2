package query

import (
	"cmp"

	"github.com/fastqueue/fastqueue/fsm/access"
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/codec"
	"github.com/fastqueue/fastqueue/fsm/internal/jobstate"
	"github.com/fastqueue/fastqueue/fsm/internal/queuestate"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/fsm/store"
)

// Why does a job wait? The function blocker asks what a receive asks (fsm/order.go), but about one job
// and from a view. A new rule for deliveries needs a case there, and the model test notices if it has none.

// why explains a job of q that is ready or delayed. The view is frozen.
func (v *View) why(by *access.Caller, q *fsmpb.Queue, job *fsmpb.PeekedMessage) *fsmpb.WaitReason {
	m := v.messageState(q.Id, job.Number)
	if !m.Stored {
		m = jobstate.ReadySinceSent(job.Number, job.Message)
	}
	g := q.Plain
	if m.Group != "" {
		g = Get(v, store.GroupKey(q.Id, jobstate.HashOfGroup(m.Group)), &fsmpb.Group{})
	}
	r := v.blocker(q, g, &m, job)
	r.Queue = queuestate.Info(q)
	r.Queue.BlockedBy, r.Queue.Limiter = v.reader.blocker(q.Name), v.limiterInfo(q)
	if r.Blocker == "" {
		r.Ahead = v.countAhead(q, &m)
		deliverable := queuestate.PlainReady(q) + q.Grouped
		r.Others = deliverable - min(deliverable, g.GetReady())
	}
	if number := r.Job; number != 0 {
		in, name := q, r.JobQueue
		if r.Job, r.JobQueue = 0, ""; name != "" {
			in = Get(v, store.QueueKey(name), &fsmpb.Queue{})
		}
		if other, _ := v.follow(by, in, number); other != nil && other.Queue == "" {
			r.Job, r.JobQueue, r.JobState = number, name, other.State
			if n := len(other.Failures); n > 0 {
				r.JobError = codec.Shorten(other.Failures[n-1].Error, limits.MaxOlderErrorBytes)
			}
		}
	}
	return r
}

// blocker returns what keeps a job from being delivered now. Of several, it names the one that
// usually lasts longest. g is the job's group, which has no record without ready and held jobs.
func (v *View) blocker(q *fsmpb.Queue, g *fsmpb.Group, m *jobstate.Message, job *fsmpb.PeekedMessage) *fsmpb.WaitReason {
	reason := func(blocker string, untilMS int64, other uint64) *fsmpb.WaitReason {
		return &fsmpb.WaitReason{Blocker: blocker, UntilMs: untilMS, Job: other}
	}
	rules, perGroup := &queuestate.Queue{Rec: q}, q.Settings.GetMaxLeasedPerGroup()
	groupRate := Get(v, store.GroupRateKey(q.Id, jobstate.HashOfGroup(m.Group)), &fsmpb.GroupRate{})
	starts, nextStart := rules.Allowed(v.now())
	switch n := len(job.Failures); {
	case v.Cluster().GetPaused():
		return reason(errcode.BlockedByClusterPause, 0, 0)
	case m.WaitsFor != 0:
		return reason(errcode.BlockedByKey, 0, m.WaitsFor)
	case m.AwaitsKey():
		value, _ := v.Get(store.IndexOfKey(q.Id, m.Number))
		own, _ := jobstate.DecodeIndexEntry(value)
		return reason(errcode.BlockedByKey, 0, cmp.Or(own.FirstJob(), v.newestWithKey(q, jobstate.IndexEntry{Text: m.UniqueKey})))
	case m.WaitsOn != jobstate.NoWait:
		return reason(errcode.BlockedByWait, job.UntilMs, 0)
	case m.State == jobstate.Delayed && n > 0 && job.Failures[n-1].UntilMs == m.At:
		return reason(errcode.BlockedByBackoff, m.At, 0)
	case m.State == jobstate.Delayed && v.runsAloneNext(rules, *m, job.Failures):
		return reason(errcode.BlockedByIsolation, m.At, 0)
	case m.State == jobstate.Delayed:
		return reason(errcode.BlockedByDelay, m.At, 0)
	case q.Settings.GetPaused() != 0:
		return reason(errcode.BlockedByQueuePause, 0, 0)
	case q.Pause != nil:
		return reason(errcode.BlockedByJobPause, q.Pause.UntilMs, q.Pause.Job)
	case len(groupRate.GetHolders()) > 0 && !jobstate.PassesHold(m.Rank()):
		return v.holderOfGroup(q, groupRate.Holders[0])
	case m.Group == "" && q.PlainPause != nil:
		return reason(errcode.BlockedByGroupPause, q.PlainPause.UntilMs, q.PlainPause.Job)
	case g.GetPaused():
		return reason(errcode.BlockedByGroupPause, max(groupRate.GetPause().GetUntilMs(), groupRate.GetErasureMs()), groupRate.GetPause().GetJob())
	case queuestate.RoomBesideTargets(q) == 0:
		return reason(errcode.BlockedByFullTarget, 0, 0)
	case rules.IsFIFO() && g.GetHeld() > 0:
		return reason(errcode.BlockedByFIFO, 0, v.headOfGroup(q, g))
	case q.HoldsFrom != 0 && !m.Resumes, rules.IsStalled() && q.Leased > 0:
		return reason(errcode.BlockedByQuota, 0, 0)
	case q.Draining != 0 && !v.mayDrain(q, m):
		return reason(errcode.BlockedByQuota, 0, q.Draining)
	case m.Group != "" && perGroup > 0 && g.GetHeld() >= perGroup:
		return reason(errcode.BlockedByGroupLeases, 0, 0)
	case g.GetLimited() && !m.Resumes:
		return reason(errcode.BlockedByGroupRate, groupRate.GetDueMs(), 0)
	case rules.Room() == 0:
		return reason(errcode.BlockedByLeases, 0, 0)
	case starts == 0 && !m.Resumes:
		return reason(errcode.BlockedByRate, nextStart, 0)
	}
	return cmp.Or(v.limiterBlocker(q, g), reason("", 0, 0))
}

// runsAloneNext reports whether the next delivery of a pushed job will have Alone, as in pushed.
func (v *View) runsAloneNext(q *queuestate.Queue, m jobstate.Message, failures []*fsmpb.Failure) bool {
	if m.Attempts++; q.IsLastAttempt(&m) {
		return m.Unconfirmed && m.HasLostLease(failures)
	}
	tries := func() []*fsmpb.Try {
		return Get(v, store.StepKey(q.Rec.Id, m.Number, store.TriesSlot), &fsmpb.Tries{}).GetTries()
	}
	return m.Unconfirmed && m.Counted && v.now() < m.EndOfIsolation(failures, tries)
}

// holderOfGroup returns the reason for a job of q whose group is held.
func (v *View) holderOfGroup(q *fsmpb.Queue, h *fsmpb.Receipt) *fsmpb.WaitReason {
	r := &fsmpb.WaitReason{Blocker: errcode.BlockedByFIFO, Job: h.Number}
	if h.Queue == q.Id {
		return r
	}
	lower, upper := store.Queues()
	v.Scan(lower, upper, func(_, value []byte) bool {
		if other := new(fsmpb.Queue); codec.Decode(value, other) == nil && other.Id == h.Queue {
			r.JobQueue = other.Name
		}
		return r.JobQueue == ""
	})
	return r
}

// mayDrain reports whether a stalled queue can deliver a job on the way to the end of another one.
func (v *View) mayDrain(q *fsmpb.Queue, m *jobstate.Message) bool {
	draining := v.messageState(q.Id, q.Draining)
	isInItsLine := q.Settings.GetFifo() != 0 && draining.State == jobstate.Ready && draining.Group == m.Group
	return m.Number == q.Draining || isInItsLine
}

// headOfGroup returns the oldest job that blocks a FIFO group, or 0 if there are too many to look at.
func (v *View) headOfGroup(q *fsmpb.Queue, g *fsmpb.Group) (head uint64) {
	state, left := jobstate.Leased, g.Held-g.Delayed
	if g.Delayed > 0 {
		state, left = jobstate.Delayed, g.Delayed
	}
	examined := 0
	lower, upper := store.Timeline(q.Id, byte(state))
	v.Scan(lower, upper, func(key, _ []byte) bool {
		if m := v.messageState(q.Id, store.Number(key)); m.Group == g.Name && m.Deliveries > 0 {
			if left--; head == 0 || m.Number < head {
				head = m.Number
			}
		}
		examined++
		return left > 0 && examined < limits.MaxCountedAhead
	})
	return head
}

// countAhead counts the ready jobs in front of a job in its group.
func (v *View) countAhead(q *fsmpb.Queue, m *jobstate.Message) (ahead uint64) {
	hash, item := jobstate.HashOfGroup(m.Group), m.Ready()
	priority, low := int8(jobstate.MaxRank), uint64(0)
	if hash == 0 { // passes over the keys of delivered jobs
		priority, low = int8(q.Plain.GetPriority()), q.Plain.GetLow()
	}
	lower, _ := store.ReadyAfter(q.Id, hash, priority, low)
	v.Scan(lower, store.ReadyKey(q.Id, hash, item.Priority, item.Number), func(_, _ []byte) bool {
		ahead++
		return ahead < limits.MaxCountedAhead
	})
	return ahead
}
