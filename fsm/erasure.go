package fsm

import (
	"cmp"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/jobstate"
)

// A node erases a group with searches and deletes (httpd/internal/api/job/erasure.go).
// Each delete decides again whether its job may go, because the job can begin a commit after the search has seen it.

// erasurePauseSeconds is longer than the time between two commands of an erasure, even if the leader changes.
const erasurePauseSeconds = 60

// erase deletes a job, and keeps no finished job in its place. It deletes a note only for a receipt
// with Ended. Otherwise the job has moved since the search, and the node must look for it again.
// If the job was open, erase stores it in lastOpen.
func (s *state) erase(q *queue, r *fsmpb.Receipt, lastOpen *jobstate.Message) *fsmpb.Error {
	m, isOpen := s.find(q, r.Number)
	switch {
	case !isOpen && !jobstate.IsFinished(m.State) && (m.State != jobstate.Moved || !r.Ended):
		return errcode.Reject(errcode.MessageNotFound)
	case !isOpen:
	case m.CannotFinish():
		return errcode.Reject(errcode.CompensationsHeld)
	case s.isSpared(q, &m):
		return errcode.Reject(errcode.IsCompensation)
	case m.Shielded:
		return errcode.Reject(errcode.ServesSaga)
	default:
		*lastOpen = m
		s.cancel(q, &m, nil, "")
		s.countEnd(q, &m, &q.activity.Deleted)
	}
	if kept, ok := s.storedOrFinished(q, r.Number); ok {
		s.removeFinished(q, kept.FinishedJob())
	}
	return noError
}

// pauseAfterErasure pauses the FIFO group of an erased job if it has more jobs. A large erasure takes
// several commands, and between them a worker would get a job whose predecessors have never run.
// The command that erases the last ready job ends the pause. A pause that a job has asked for stays.
func (s *state) pauseAfterErasure(q *queue, erased *jobstate.Message) {
	if !q.IsFIFO() || erased.Group == "" {
		return
	}
	hash := jobstate.HashOfGroup(erased.Group)
	hasMore := s.group(q, hash).Rec.Ready > 0
	if !s.hasLevel(erasurePauseLevel) {
		if hasMore {
			s.pauseBy(q, erased, &fsmpb.PauseRequest{Group: true, Seconds: erasurePauseSeconds})
		}
		return
	}
	r := cmp.Or(s.groupRate(q, hash), &fsmpb.GroupRate{})
	switch {
	case hasMore:
		r.ErasureMs = s.Now + erasurePauseSeconds*1000
	case r.ErasureMs != 0:
		r.ErasureMs = 0
	default:
		return
	}
	q.Rec.GroupRates = cmp.Or(q.Rec.GroupRates, &fsmpb.GroupRates{})
	s.blockGroup(q, hash, r)
	s.reviewGroup(q, hash, r)
}
