package fsm

import (
	"math"
	"slices"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/store"
)

// A worker keeps its job while the queue of a follow-up job is full. In a member of a limiter, that job
// would keep the slot that the full queue, or one after it, needs to make room.
//
// So the follow-up jobs, compensations and moves of a member's job pass max_length and quotas. The member
// waits instead: it delivers nothing while these full targets shrink.
//
// The room may have to come from the member itself, for example if its backlog fills the quota. So if the
// targets have not shrunk between two looks, the member delivers one job at a time, until its next write
// to a full target stops it again.
//
// Running jobs can go on writing, such as one with many steps that send. So at the hard limit, far above the usual
// one, they wait after all. The write that stops a member always passes, so that a slot becomes free.

// fullTargetMS is the time between two looks at the full targets.
const fullTargetMS = 1_000

// The hard limit of a target is this multiple of its max_length, but at least minHardLength jobs. For the
// bytes of its quota, it is forContinuing.
const (
	forMembers    fillFactor = 10
	minHardLength uint64     = 1_000
)

// wholeQueue stands for a job in noteBlocked, if no single job waits.
const wholeQueue = math.MaxUint64

// roomBesideTargets returns how many more jobs the full targets of a queue let it lease.
func roomBesideTargets(q *fsmpb.Queue) uint64 {
	switch {
	case len(q.FullTargets) == 0:
		return math.MaxUint64
	case q.FullTargetWatch.GetStuck() && q.Leased == 0:
		return 1
	}
	return 0
}

func (q *queue) hardLength() uint64 { return max(q.capacity(forMembers), minHardLength) }

// passesLimitsOf reports whether a job of q can write to a queue that has no room. Its own queue is
// an exception, because that could never make room while it delivers nothing.
func (q *queue) passesLimitsOf(to *queue) bool {
	isAtHardLimit := to.length() >= to.hardLength() || to.quota.isAt(forContinuing)
	passesAsMember := q.isMember() && (!isAtHardLimit || !slices.Contains(q.rec.FullTargets, to.rec.Id))
	return to != q && (passesAsMember || q.rec.FullTargetWatch.GetStuck())
}

// mayOverfill reports whether q can run jobs beside a full target that does not shrink. They must not bring
// it to the hard limit, where a job with several writes would keep its slot. So they stop at half of that
// length, and at three times the quota, unless the backlog of q is what takes the room of a small target.
func (q *queue) mayOverfill(to *queue) bool {
	t := to.quota
	isOwnBacklog := t != nil && t == q.quota && to.rec.OpenBytes < min(q.rec.OpenBytes, t.rec.Load().MaxBytes)
	return to.length() < to.hardLength()/2 && (!t.isAt(forSteps) || isOwnBacklog)
}

// lacksBytes returns an error if a quota has no room for what a job of from sends to a queue.
func (s *state) lacksBytes(from, to *queue, code string) *fsmpb.Error {
	if !to.quota.isAt(forWorkers) {
		return nil
	}
	if full := s.lacksShare(from, to); full != nil {
		return full.overQuota(code, forWorkers)
	}
	return nil
}

// lacksRoom is lacksBytes, and also checks max_length. A queue that is gone, which is nil, has room.
func (s *state) lacksRoom(from, to *queue) *fsmpb.Error {
	switch {
	case to == nil:
		return nil
	case !to.takes(1, forWorkers):
		return to.noRoom(CodeQueueFull, to.length(), forWorkers)
	}
	return s.lacksBytes(from, to, CodeQueueFull)
}

// awaitRoom runs after a job of a member has passed the limits of a queue.
func (s *state) awaitRoom(q, to *queue) {
	err := s.lacksRoom(q, to)
	if err == nil {
		return
	}
	s.touch(q)
	q.rec.FullTargetWatch = nil
	if i, isKnown := slices.BinarySearch(q.rec.FullTargets, to.rec.Id); !isKnown {
		q.rec.FullTargets = slices.Insert(q.rec.FullTargets, i, to.rec.Id)
		s.noteBlocked(q, wholeQueue, to.rec.Name, err)
		s.schedule(q, store.DueRate, s.now+fullTargetMS)
	}
}

// reviewFullTargets handles the timer of awaitRoom.
func (s *state) reviewFullTargets(q *queue) {
	targets, before := q.rec.FullTargets, q.rec.FullTargetWatch
	q.rec.FullTargets, q.rec.FullTargetWatch = nil, nil
	q.noteUnblocked(wholeQueue)
	for _, id := range targets {
		if to := s.byID[id]; to != nil {
			s.awaitRoom(q, to)
		}
	}
	if len(q.rec.FullTargets) == 0 {
		return
	}
	jobs, mayRun := uint64(0), before != nil
	for _, id := range q.rec.FullTargets {
		jobs, mayRun = jobs+s.byID[id].length(), mayRun && q.mayOverfill(s.byID[id])
	}
	isStuck := before.GetStuck() || mayRun && jobs >= before.Jobs // Only a write ends it, because that write must pass.
	q.rec.FullTargetWatch = &fsmpb.FullTargetWatch{Jobs: jobs, Stuck: isStuck}
}
