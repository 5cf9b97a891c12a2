package fsm

import (
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/store"
)

// advance sets the clock to the time of an entry and handles the timers that have expired. It runs
// first for every entry, and nothing else depends on time.
//
// It handles at most maxDuePerEntry timers, so that a million expired leases do not block the cluster.
// NextDue reports the rest, and the leader proposes the next tick at once. Queues with many expired
// leases or delays take turns, so that they do not block each other.
func (s *state) advance(now int64) {
	s.now = max(s.now, now)
	var again []store.Due // of queues that need another turn
	for left := maxDuePerEntry; left > 0; {
		d, ok := s.firstDue()
		switch {
		case ok && d.At <= s.now:
			s.due.pop()
			s.batch.Delete(d.Key())
		case len(again) > 0:
			d, again = again[0], again[1:]
		default:
			return
		}
		handled, more := s.handleDue(d)
		left -= handled
		if more {
			again = append(again, d)
		}
	}
	for _, d := range again {
		s.schedule(s.byID[d.Owner], d.Kind, s.now)
	}
}

// handleDue handles a timer. It returns how much work that was, and whether there is more to do.
func (s *state) handleDue(d store.Due) (handled int, more bool) {
	switch d.Kind {
	case store.DueDelayed, store.DueLeased, store.DueKey:
		return s.messagesDue(s.byID[d.Owner], fsmpb.MessageState(d.Kind))
	case store.DueResult:
		s.resultDue(d)
	case store.DueClient:
		s.clientDue(d.Owner)
	case store.DueTask:
		s.dropTask(d.Owner)
	case store.DueAudit:
		s.auditDue()
	case store.DueRetention:
		return s.messagesExpired(s.byID[d.Owner])
	case store.DueFinished:
		return s.finishedDue(s.byID[d.Owner])
	case store.DueSet:
		s.setDue(s.sets.byID[d.Owner])
	case store.DueRate:
		s.rateDue(s.byID[d.Owner])
	case store.DueClock: // the new time is the only effect
	}
	return 1, false
}

func (s *state) firstDue() (store.Due, bool) {
	return s.due.first(func(from store.Due, max int) []store.Due {
		items := make([]store.Due, 0, max)
		s.batch.Scan(from.Key(), store.DueEnd(), func(key, _ []byte) bool {
			items = append(items, store.ParseDue(key))
			return len(items) < max
		})
		return items
	})
}

// addDue schedules d. Callers must not schedule d twice.
func (s *state) addDue(d store.Due) {
	s.batch.Add(d.Key(), nil)
	s.due.insert(d)
}

func (s *state) removeDue(d store.Due) {
	s.batch.Delete(d.Key())
	s.due.remove(d)
}

// messagesDue ends up to maxDuePerTurn expired leases, delays or keys of a queue.
func (s *state) messagesDue(q *queue, state fsmpb.MessageState) (handled int, more bool) {
	s.touch(q)
	*q.due(store.DueKind(state)) = 0
	for ; ; handled++ {
		first, ok := s.firstMoment(q, state)
		switch {
		case !ok:
			return max(1, handled), false
		case first.at > s.now:
			s.schedule(q, store.DueKind(state), first.at)
			return max(1, handled), false
		case handled == maxDuePerTurn:
			return handled, true
		}
		if state == taken {
			s.freeFirst(q, first)
			continue
		}
		m := s.listed(q, first.number)
		if state == delayed {
			s.leave(q, &m)
			s.enter(q, &m, ready, 0)
			continue
		}
		to, err := s.destination(q, &m, nil)
		if err != nil {
			return maxDuePerEntry, true // the next entry can move more messages
		}
		s.leave(q, &m)
		s.settle(q, to, &m, nil)
	}
}

// firstMoment returns the first item of a timeline.
func (s *state) firstMoment(q *queue, state fsmpb.MessageState) (moment, bool) {
	return q.timeline(state).first(func(from moment, max int) []moment { return s.scanTimeline(q, state, from, max) })
}

// schedule makes sure that a timer of a queue expires no later than at. That of the delayed or leased
// messages stays when the first message leaves, because this is cheaper than a new timer for each message.
func (s *state) schedule(q *queue, kind store.DueKind, at int64) {
	if due := *q.due(kind); due != 0 && due <= at {
		return
	}
	s.unschedule(q, kind)
	*q.due(kind) = at
	s.addDue(dueOf(q, kind))
}

func (s *state) unschedule(q *queue, kind store.DueKind) {
	if due := q.due(kind); *due != 0 {
		s.removeDue(dueOf(q, kind))
		*due = 0
	}
}

func dueOf(q *queue, kind store.DueKind) store.Due {
	return store.Due{At: *q.due(kind), Kind: kind, Owner: q.rec.Id}
}

// due returns when a timer of the queue expires; 0: there is none.
func (q *queue) due(kind store.DueKind) *int64 {
	switch kind {
	case store.DueLeased:
		return &q.rec.LeaseDueMs
	case store.DueRetention:
		return &q.rec.ExpireDueMs
	case store.DueKey:
		return &q.rec.KeyDueMs
	case store.DueRate:
		return &q.rec.RateDueMs
	case store.DueFinished:
		return &q.rec.Finished.DueMs
	}
	return &q.rec.DelayDueMs
}
