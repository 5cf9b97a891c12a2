package fsm

import (
	"github.com/fastqueue/fastqueue/fsm/access"
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// queueFor returns the queue that a command names. Commands find queues only through it. It checks the name before it looks for
// the queue, so callers without the right do not learn whether the queue exists.
func (s *state) queueFor(c *access.Caller, verb fsmpb.Verb, name string) (*queue, *fsmpb.Error) {
	if err := c.Lacks(verb, name); err != nil {
		return nil, err
	}
	if q := s.queues[name]; q != nil {
		return q, nil
	}
	return nil, errcode.Reject(errcode.QueueNotFound)
}

// IsClosed implements access.QueueOrigins.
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
