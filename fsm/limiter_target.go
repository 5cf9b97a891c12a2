package fsm

import (
	"math"
	"slices"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/queuestate"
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

// The hard limit of a target is this multiple of its max_length, but at least minHardLength jobs. For the
// bytes of its quota, it is forContinuing.
const (
	forMembers    queuestate.FillFactor = 10
	minHardLength uint64                = 1_000
)

// wholeQueue stands for a job in noteBlocked, if no single job waits.
const wholeQueue = math.MaxUint64

func (q *queue) hardLength() uint64 { return max(q.Capacity(forMembers), minHardLength) }

// passesLimitsOf reports whether a job of q can write to a queue that has no room. Its own queue is
// an exception, because that could never make room while it delivers nothing.
func (q *queue) passesLimitsOf(to *queue) bool {
	isAtHardLimit := to.Length() >= to.hardLength() || to.Quota.IsAt(forContinuing)
	passesAsMember := q.isMember() && (!isAtHardLimit || !slices.Contains(q.Rec.FullTargets, to.Rec.Id))
	return to != q && (passesAsMember || q.Rec.FullTargetWatch.GetStuck())
}

// mayOverfill reports whether q can run jobs beside a full target that does not shrink. They must not bring
// it to the hard limit, where a job with several writes would keep its slot. So they stop at half of that
// length, and at three times the quota, unless the backlog of q is what takes the room of a small target.
func (q *queue) mayOverfill(to *queue) bool {
	t := to.Quota
	isOwnBacklog := t != nil && t == q.Quota && to.Rec.OpenBytes < min(q.Rec.OpenBytes, t.Rec.Load().MaxBytes)
	return to.Length() < to.hardLength()/2 && (!t.IsAt(queuestate.ForSteps) || isOwnBacklog)
}

// lacksBytes returns an error if a quota has no room for what a job of from sends to a queue.
func (s *state) lacksBytes(from, to *queue, code string) *fsmpb.Error {
	if !to.Quota.IsAt(queuestate.ForWorkers) {
		return nil
	}
	if full := s.lacksShare(from, to); full != nil {
		return full.OverQuota(code, queuestate.ForWorkers)
	}
	return nil
}

// lacksRoom is lacksBytes, and also checks max_length. A queue that is gone, which is nil, has room.
func (s *state) lacksRoom(from, to *queue) *fsmpb.Error {
	switch {
	case to == nil:
		return nil
	case !to.takes(1, queuestate.ForWorkers):
		return to.noRoom(errcode.QueueFull, to.Length(), queuestate.ForWorkers)
	}
	return s.lacksBytes(from, to, errcode.QueueFull)
}

// awaitRoom runs after a job of a member has passed the limits of a queue.
func (s *state) awaitRoom(q, to *queue) {
	err := s.lacksRoom(q, to)
	if err == nil {
		return
	}
	s.touch(q)
	q.Rec.FullTargetWatch = nil
	if i, isKnown := slices.BinarySearch(q.Rec.FullTargets, to.Rec.Id); !isKnown {
		q.Rec.FullTargets = slices.Insert(q.Rec.FullTargets, i, to.Rec.Id)
		s.noteBlocked(q, wholeQueue, to.Rec.Name, err)
		s.schedule(q, store.DueRate, s.Now+queuestate.FullTargetMS)
	}
}

// reviewFullTargets handles the timer of awaitRoom.
func (s *state) reviewFullTargets(q *queue) {
	targets, before := q.Rec.FullTargets, q.Rec.FullTargetWatch
	q.Rec.FullTargets, q.Rec.FullTargetWatch = nil, nil
	q.noteUnblocked(wholeQueue)
	for _, id := range targets {
		if to := s.byID[id]; to != nil {
			s.awaitRoom(q, to)
		}
	}
	if len(q.Rec.FullTargets) == 0 {
		return
	}
	jobs, mayRun := uint64(0), before != nil
	for _, id := range q.Rec.FullTargets {
		jobs, mayRun = jobs+s.byID[id].Length(), mayRun && q.mayOverfill(s.byID[id])
	}
	isStuck := before.GetStuck() || mayRun && jobs >= before.Jobs // Only a write ends it, because that write must pass.
	q.Rec.FullTargetWatch = &fsmpb.FullTargetWatch{Jobs: jobs, Stuck: isStuck}
}
