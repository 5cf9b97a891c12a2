package fsm

import (
	"maps"
	"time"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// A temporary queue is deleted when it has had no consumer for its delete_when_idle. Empty receives write no log entry, so only the
// leader knows that (cluster/replica/idle_queues.go).

// TemporaryQueue is what the leader needs to know of one.
type TemporaryQueue struct {
	ID   uint64
	Idle time.Duration
}

func (s *state) listTemporary(q *queue) {
	if q.IsTemporary() {
		s.topics.mu.Lock()
		defer s.topics.mu.Unlock()
		s.topics.temporary[q.Rec.Name] = TemporaryQueue{q.Rec.Id, time.Duration(q.Rec.Settings.DeleteWhenIdleS) * time.Second}
	}
}

func (s *state) unlistTemporary(q *queue) {
	s.topics.mu.Lock()
	defer s.topics.mu.Unlock()
	delete(s.topics.temporary, q.Rec.Name)
}

// applyDeleteIdleQueue deletes a temporary queue, unless a consumer has come since the leader looked.
func (s *state) applyDeleteIdleQueue(c *fsmpb.DeleteIdleQueue) *fsmpb.Result {
	q := s.byID[c.Id]
	switch {
	case q == nil:
		return errcode.Rejected(errcode.QueueNotFound)
	case !q.IsTemporary() || q.Rec.Leased > 0:
		return errcode.Rejected(errcode.QueueInUse)
	}
	s.deleteQueue(q)
	return &fsmpb.Result{}
}

// isAboutTemporary reports whether the record of a command names a temporary queue. They come and go with processes, and would
// push everything else out of the audit trail.
func (s *state) isAboutTemporary(r *fsmpb.AuditRecord, c *fsmpb.Command) bool {
	if q := s.queues[r.Target]; q != nil {
		return r.OfQueue && q.IsTemporary()
	}
	return c.GetCreateQueue().GetSettings().GetDeleteWhenIdleS() > 0
}

// TemporaryQueues returns all of them by name.
func (f *FSM) TemporaryQueues() map[string]TemporaryQueue {
	t := f.topics.Load()
	t.mu.Lock()
	defer t.mu.Unlock()
	return maps.Clone(t.temporary)
}
