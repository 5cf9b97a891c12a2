package fsm

import (
	"cmp"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/store"
)

// Why does a job wait? The function blocker asks what lease, room and nextTurn ask, but about one job
// and from a view. A new rule for deliveries needs a case there, and the model test notices if it has none.

// These keep a job from being delivered, however many workers ask. The API shows the same names.
const (
	BlockedByClusterPause = "cluster_paused"
	BlockedByKey          = "key"
	BlockedByWait         = "wait" // for a time, a signal or children
	BlockedByBackoff      = "retry_delay"
	BlockedByIsolation    = "isolation" // a busy worker has put off a job that must run alone
	BlockedByDelay        = "delay"
	BlockedByQueuePause   = "queue_paused"
	BlockedByJobPause     = "paused_by_job"
	BlockedByGroupPause   = "group_paused"
	BlockedByFIFO         = "fifo"
	BlockedByQuota        = "quota"
	BlockedByGroupLeases  = "max_leased_per_group"
	BlockedByGroupRate    = "group_rate"
	BlockedByLeases       = "max_leased"
	BlockedByRate         = "rate"
	BlockedByFullTarget   = "full_target" // a member of a limiter has sent to a queue without room
	BlockedByLimiter      = "limiter"     // WaitReason.limit has one of the other names
	BlockedByTurn         = "turn"        // only as such a limit: other members come first

	// BlockedByMemberPause appears only in the list of a limiter's members.
	BlockedByMemberPause = "member_paused"
)

// MaxCountedAhead limits WaitReason.ahead, and the search for the head of a FIFO group.
const MaxCountedAhead = 10_000

// why explains a job of q that is ready or delayed. The view is frozen.
func (v *View) why(by *caller, q *fsmpb.Queue, job *fsmpb.PeekedMessage) *fsmpb.WaitReason {
	m := v.messageState(q.Id, job.Number)
	if !m.stored {
		m = readySinceSent(job.Number, job.Message)
	}
	g := q.Plain
	if m.group != "" {
		g = get(v, store.GroupKey(q.Id, hashOfGroup(m.group)), &fsmpb.Group{})
	}
	r := v.blocker(q, g, &m, job)
	r.Queue = info(q)
	r.Queue.BlockedBy, r.Queue.Limiter = v.f.blocker(q.Name), v.limiterInfo(q)
	if r.Blocker == "" {
		r.Ahead = v.countAhead(q, &m)
		deliverable := plainReady(q) + q.Grouped
		r.Others = deliverable - min(deliverable, g.GetReady())
	}
	if number := r.Job; number != 0 {
		in, name := q, r.JobQueue
		if r.Job, r.JobQueue = 0, ""; name != "" {
			in = get(v, store.QueueKey(name), &fsmpb.Queue{})
		}
		if other, _ := v.follow(by, in, number); other != nil && other.Queue == "" {
			r.Job, r.JobQueue, r.JobState = number, name, other.State
			if n := len(other.Failures); n > 0 {
				r.JobError = shorten(other.Failures[n-1].Error, maxOlderErrorBytes)
			}
		}
	}
	return r
}

// blocker returns what keeps a job from being delivered now. Of several, it names the one that
// usually lasts longest. g is the job's group, which has no record without ready and held jobs.
func (v *View) blocker(q *fsmpb.Queue, g *fsmpb.Group, m *message, job *fsmpb.PeekedMessage) *fsmpb.WaitReason {
	reason := func(blocker string, untilMS int64, other uint64) *fsmpb.WaitReason {
		return &fsmpb.WaitReason{Blocker: blocker, UntilMs: untilMS, Job: other}
	}
	limits, perGroup := &queueRecord{rec: q}, q.Settings.GetMaxLeasedPerGroup()
	groupRate := get(v, store.GroupRateKey(q.Id, hashOfGroup(m.group)), &fsmpb.GroupRate{})
	starts, nextStart := limits.allowed(v.now())
	switch n := len(job.Failures); {
	case v.Cluster().GetPaused():
		return reason(BlockedByClusterPause, 0, 0)
	case m.waitsFor != 0:
		return reason(BlockedByKey, 0, m.waitsFor)
	case m.awaitsKey():
		value, _ := v.get(store.IndexOfKey(q.Id, m.number))
		own, _ := decodeIndexEntry(value)
		return reason(BlockedByKey, 0, cmp.Or(own.firstJob(), v.newestWithKey(q, indexEntry{text: m.uniqueKey})))
	case m.waitsOn != noWait:
		return reason(BlockedByWait, job.UntilMs, 0)
	case m.state == delayed && n > 0 && job.Failures[n-1].UntilMs == m.at:
		return reason(BlockedByBackoff, m.at, 0)
	case m.state == delayed && v.runsAloneNext(limits, *m, job.Failures):
		return reason(BlockedByIsolation, m.at, 0)
	case m.state == delayed:
		return reason(BlockedByDelay, m.at, 0)
	case q.Settings.GetPaused() != 0:
		return reason(BlockedByQueuePause, 0, 0)
	case q.Pause != nil:
		return reason(BlockedByJobPause, q.Pause.UntilMs, q.Pause.Job)
	case len(groupRate.GetHolders()) > 0 && !passesHold(m.rank()):
		return v.holderOfGroup(q, groupRate.Holders[0])
	case m.group == "" && q.PlainPause != nil:
		return reason(BlockedByGroupPause, q.PlainPause.UntilMs, q.PlainPause.Job)
	case g.GetPaused():
		return reason(BlockedByGroupPause, groupRate.GetPause().GetUntilMs(), groupRate.GetPause().GetJob())
	case roomBesideTargets(q) == 0:
		return reason(BlockedByFullTarget, 0, 0)
	case limits.isFIFO() && g.GetHeld() > 0:
		return reason(BlockedByFIFO, 0, v.headOfGroup(q, g))
	case q.HoldsFrom != 0 && !m.resumes, limits.isStalled() && q.Leased > 0:
		return reason(BlockedByQuota, 0, 0)
	case q.Draining != 0 && !v.mayDrain(q, m):
		return reason(BlockedByQuota, 0, q.Draining)
	case m.group != "" && perGroup > 0 && g.GetHeld() >= perGroup:
		return reason(BlockedByGroupLeases, 0, 0)
	case g.GetLimited() && !m.resumes:
		return reason(BlockedByGroupRate, groupRate.GetDueMs(), 0)
	case limits.room() == 0:
		return reason(BlockedByLeases, 0, 0)
	case starts == 0 && !m.resumes:
		return reason(BlockedByRate, nextStart, 0)
	}
	return cmp.Or(v.limiterBlocker(q, g), reason("", 0, 0))
}

// runsAloneNext reports whether the next delivery of a pushed job will have Alone, as in pushed.
func (v *View) runsAloneNext(q *queueRecord, m message, failures []*fsmpb.Failure) bool {
	if m.attempts++; q.isLastAttempt(&m) {
		return m.unconfirmed && m.hasLostLease(failures)
	}
	tries := func() []*fsmpb.Try {
		return get(v, store.StepKey(q.rec.Id, m.number, store.TriesSlot), &fsmpb.Tries{}).GetTries()
	}
	return m.unconfirmed && m.counted && v.now() < m.endOfIsolation(failures, tries)
}

// holderOfGroup returns the reason for a job of q whose group is held.
func (v *View) holderOfGroup(q *fsmpb.Queue, h *fsmpb.Receipt) *fsmpb.WaitReason {
	r := &fsmpb.WaitReason{Blocker: BlockedByFIFO, Job: h.Number}
	if h.Queue == q.Id {
		return r
	}
	lower, upper := store.Queues()
	v.scan(lower, upper, func(_, value []byte) bool {
		if other := new(fsmpb.Queue); decode(value, other) == nil && other.Id == h.Queue {
			r.JobQueue = other.Name
		}
		return r.JobQueue == ""
	})
	return r
}

// mayDrain reports whether a stalled queue can deliver a job on the way to the end of another one.
func (v *View) mayDrain(q *fsmpb.Queue, m *message) bool {
	draining := v.messageState(q.Id, q.Draining)
	isInItsLine := q.Settings.GetFifo() != 0 && draining.state == ready && draining.group == m.group
	return m.number == q.Draining || isInItsLine
}

// headOfGroup returns the oldest job that blocks a FIFO group, or 0 if there are too many to look at.
func (v *View) headOfGroup(q *fsmpb.Queue, g *fsmpb.Group) (head uint64) {
	state, left := leased, g.Held-g.Delayed
	if g.Delayed > 0 {
		state, left = delayed, g.Delayed
	}
	examined := 0
	lower, upper := store.Timeline(q.Id, byte(state))
	v.scan(lower, upper, func(key, _ []byte) bool {
		if m := v.messageState(q.Id, store.Number(key)); m.group == g.Name && m.deliveries > 0 {
			if left--; head == 0 || m.number < head {
				head = m.number
			}
		}
		examined++
		return left > 0 && examined < MaxCountedAhead
	})
	return head
}

// countAhead counts the ready jobs in front of a job in its group.
func (v *View) countAhead(q *fsmpb.Queue, m *message) (ahead uint64) {
	hash, item := hashOfGroup(m.group), m.ready()
	priority, low := int8(maxRank), uint64(0)
	if hash == 0 { // passes over the keys of delivered jobs
		priority, low = int8(q.Plain.GetPriority()), q.Plain.GetLow()
	}
	lower, _ := store.ReadyAfter(q.Id, hash, priority, low)
	v.scan(lower, store.ReadyKey(q.Id, hash, item.priority, item.number), func(_, _ []byte) bool {
		ahead++
		return ahead < MaxCountedAhead
	})
	return ahead
}
