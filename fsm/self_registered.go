package fsm

import (
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

func (s *state) IsClosed(name string) bool {
	q := s.queues[name]
	return q != nil && !q.Rec.SelfRegistered
}

// tookName reports whether the other kind of user has created the queue to since a job or task of
// from has named it. to can be nil.
func tookName(from, to *queue, sinceMS int64) bool {
	return to != nil && to.Rec.SelfRegistered != from.Rec.SelfRegistered && to.Rec.CreatedMs > sinceMS
}

// checkOrigin rejects a dead_letter_queue or on_dead that the other kind of user has created.
func (s *state) checkOrigin(selfRegistered bool, targets ...string) *fsmpb.Error {
	for _, name := range targets {
		if to := s.queues[name]; to != nil && to.Rec.SelfRegistered != selfRegistered {
			return &fsmpb.Error{Code: errcode.OtherOrigin, Queue: name}
		}
	}
	return nil
}
