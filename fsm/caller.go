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
