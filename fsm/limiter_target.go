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
// waits instead: it delivers nothing until each of these full targets has room.
//
// Running jobs can go on writing, such as one with many steps that send. So at a hard limit, far above the usual
// one, they wait after all. A member's first write to a full target always passes, so that a slot becomes free.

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

// passesLimitsOf reports whether a job of q can write to a queue that has no room. Its own queue is
// an exception, because that could never make room while it delivers nothing.
func (q *queue) passesLimitsOf(to *queue) bool {
	if !q.isMember() || to == q {
		return false
	}
	isAtHardLimit := to.length() >= max(to.capacity(forMembers), minHardLength) || to.quota.isAt(forContinuing)
	return !isAtHardLimit || !slices.Contains(q.rec.FullTargets, to.rec.Id)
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
	if i, isKnown := slices.BinarySearch(q.rec.FullTargets, to.rec.Id); err != nil && !isKnown {
		s.touch(q)
		q.rec.FullTargets = slices.Insert(q.rec.FullTargets, i, to.rec.Id)
		s.noteBlocked(q, wholeQueue, to.rec.Name, err)
		s.schedule(q, store.DueRate, s.now+fullTargetMS)
	}
}

// reviewFullTargets handles the timer of awaitRoom.
func (s *state) reviewFullTargets(q *queue) {
	targets := q.rec.FullTargets
	q.rec.FullTargets = nil
	q.noteUnblocked(wholeQueue)
	for _, id := range targets {
		if to := s.byID[id]; to != nil {
			s.awaitRoom(q, to)
		}
	}
}
