package fsm

import (
	"github.com/fastqueue/fastqueue/fsm/access"
	"github.com/fastqueue/fastqueue/fsm/internal/queuestate"
	"github.com/fastqueue/fastqueue/fsm/store"
)

// A timer is a key in the store. Queues, sets, scopes and sessions also have its time in their records, so that they can remove it.
// Only setTimer changes such a field, and it changes the key with it.

func (s *state) firstDue() (store.Due, bool) {
	return s.due.first(func(from store.Due, max int) []store.Due {
		items := make([]store.Due, 0, max)
		s.Batch.Scan(from.Key(), store.DueEnd(), func(key, _ []byte) bool {
			items = append(items, store.ParseDue(key))
			return len(items) < max
		})
		return items
	})
}

// addDue schedules d. Callers must not schedule d twice.
func (s *state) addDue(d store.Due) {
	s.Batch.Add(d.Key(), nil)
	s.due.insert(d)
}

func (s *state) removeDue(d store.Due) {
	s.Batch.Delete(d.Key())
	s.due.remove(d)
}

// setTimer replaces the timer whose time is in a field of its owner. 0 means none. The caller writes the record.
func (s *state) setTimer(field *int64, kind store.DueKind, owner uint64, at int64) {
	if *field != 0 {
		s.removeDue(store.Due{At: *field, Kind: kind, Owner: owner})
	}
	if *field = at; at != 0 {
		s.addDue(store.Due{At: at, Kind: kind, Owner: owner})
	}
}

// takeDue removes a timer that has expired, and reports whether it has an owner. Data of earlier releases can have timers without one.
func (s *state) takeDue(d store.Due) bool {
	if field := s.timerField(d); field != nil {
		s.setTimer(field, d.Kind, d.Owner, 0)
		return true
	}
	s.removeDue(d)
	return s.hasOwner(d)
}

// hasOwner reports whether the owner of a timer exists and expects it.
func (s *state) hasOwner(d store.Due) bool {
	switch d.Kind {
	case store.DueClock:
		k := s.accounts.KeyIDs[d.Owner]
		return k != nil && access.ExpiryDue(k) == d
	case store.DueTask:
		i, ok := s.taskIndex(d.Owner)
		return ok && queuestate.TaskEnded(s.tasks[i]) // Rewind does not keep the distance between the end and the timer
	case store.DueOrphans, store.DueRemains, store.DueFamily: // no release has left one behind
		return true
	case store.DueCount:
		return s.uncounted != nil
	case store.DueQuota:
		t := s.quotas.ByID[d.Owner]
		return t != nil && t.Rec.Load().DueMs == d.At
	case store.DueAudit:
		return d.Owner == 0 && s.audit.Length() > 1
	}
	return s.timerField(d) != nil
}

// timerField returns the field of the owner that has the time of a timer, or nil.
func (s *state) timerField(d store.Due) (field *int64) {
	switch d.Kind {
	case store.DueDelayed, store.DueLeased, store.DueKey, store.DueRetention, store.DueRate, store.DueFinished, store.DueGroupRate,
		store.DueNotices, store.DueLabels:
		if q := s.byID[d.Owner]; q != nil && q.HasTimer(d.Kind) {
			field = q.Due(d.Kind)
		}
	case store.DueSet:
		if t := s.sets.byID[d.Owner]; t != nil {
			field = &t.rec.DueMs
		}
	case store.DueResult:
		if c := s.results.Scopes[d.Owner]; c != nil {
			field = &c.Rec.DueMs
		}
	case store.DueClient:
		if c := s.clients.byID[d.Owner]; c != nil {
			field = &c.rec.DueMs
		}
	}
	if field == nil || *field == 0 || *field != d.At {
		return nil
	}
	return field
}

// schedule makes sure that a timer of a queue expires no later than at. That of the delayed or leased
// messages stays when the first message leaves, because this is cheaper than a new timer for each message.
func (s *state) schedule(q *queue, kind store.DueKind, at int64) {
	if due := q.Due(kind); *due == 0 || at < *due {
		if kind == store.DueDelayed {
			s.dropForgotten(store.Due{At: at, Kind: kind, Owner: q.Rec.Id})
		}
		s.setTimer(due, kind, q.Rec.Id, at)
	}
}

// dropForgotten removes a timer that a queue of an earlier release has forgotten, before the queue sets it again. The window would
// otherwise have it twice, but only until a restart.
func (s *state) dropForgotten(d store.Due) {
	if _, ok := s.Batch.Get(d.Key()); ok {
		s.removeDue(d)
	}
}

func (s *state) unschedule(q *queue, kind store.DueKind) { s.setTimer(q.Due(kind), kind, q.Rec.Id, 0) }
