package fsm

import (
	"fmt"

	"github.com/fastqueue/fastqueue/fsm/internal/jobstate"
	"github.com/fastqueue/fastqueue/fsm/internal/queuestate"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/fsm/store"
)

// The order of deliveries: first the highest priority, then the group with the fewest leases, then the
// group that was served least recently, then the oldest message. Table 'w' lists the groups in this order.
// Messages without a group are one more group, which is part of the queue record and not in the table.

// next picks the message that a receive delivers. last is the group of the message before it, or nil. In
// a FIFO queue, one receive takes all messages of a group before it takes those of another.
func (s *state) next(q *queue, last *jobstate.Group) (*jobstate.Group, jobstate.Message, bool) {
	s.touch(q) // also counts the memory of the windows
	if q.Rec.Draining != 0 {
		return s.nextToDrain(q)
	}
	g := last
	if g == nil || !q.IsFIFO() || g.Rec.Ready == 0 || g.Rec.Limited || g.Rec.Paused {
		turn, ok := s.nextTurn(q)
		if !ok {
			return nil, jobstate.Message{}, false
		}
		g = s.group(q, turn.Group)
	}
	r := s.first(q, g)
	if g.Hash == 0 {
		// The first scan after a restart begins here. The bound depends on the commands alone and not on
		// the window, so it is the same on every replica.
		g.Rec.Priority, g.Rec.Low = int32(r.Priority), r.Number
	}
	return g, s.messageOf(q, g, r), true
}

// serve counts a delivery.
func (s *state) serve(q *queue, g *jobstate.Group, m *jobstate.Message) {
	q.takeTurn(g)
	q.change(g)
	if !m.Resumes {
		s.countRate(q)
		s.countGroupRate(q, g)
	}
	if q.isMember() {
		q.limiter.countDelivery(q, g)
	}
}

// takeTurn puts a group behind all others.
func (q *queue) takeTurn(g *jobstate.Group) {
	q.Rec.Turn++
	g.Rec.Turn = q.Rec.Turn
}

// nextTurn returns the place of the group that delivers next. It returns false if no group can deliver.
func (s *state) nextTurn(q *queue) (best store.Turn, found bool) {
	if len(q.Rec.Turns) == 0 { // only messages without a group
		return best, queuestate.PlainReady(q.Rec) > 0
	}
	s.sortGroups(q)
	if found = queuestate.PlainReady(q.Rec) > 0; found {
		best = store.Turn{Priority: s.first(q, &q.plain).Priority, Held: q.plain.Rec.Held, Served: q.plain.Rec.Turn}
	}
	limit := q.Rec.Settings.GetMaxLeasedPerGroup()
	for priority := int8(len(q.Rec.Turns) - 1 - limits.MaxPriority); priority >= -limits.MaxPriority && !(found && best.Priority > priority); priority-- {
		if q.Rec.Turns[priority+limits.MaxPriority] == 0 {
			continue
		}
		first := s.firstTurn(q, priority)
		if limit > 0 && !q.IsFIFO() && first.Held >= limit { // then all groups with this priority are at the limit
			continue
		}
		if !found || turnBefore(first, best) {
			return first, true
		}
	}
	return best, found
}

func turnBefore(a, b store.Turn) bool {
	switch {
	case a.Priority != b.Priority:
		return a.Priority > b.Priority
	case a.Held != b.Held:
		return a.Held < b.Held
	case a.Served != b.Served:
		return a.Served < b.Served
	}
	return a.Group < b.Group
}

// change records that the counters or the first message of a group are different now.
func (q *queue) change(g *jobstate.Group) {
	if g.Hash == 0 || g.Changed {
		return
	}
	if len(q.Rec.Turns) == 0 {
		q.Rec.Turns = make([]uint32, 2*limits.MaxPriority+1)
	}
	if !g.Dirty {
		g.Dirty = true
		q.dirtyGroups = append(q.dirtyGroups, g)
	}
	g.Changed = true
	q.changedGroups = append(q.changedGroups, g)
}

// sortGroups gives all groups that have changed their new place in the order.
func (s *state) sortGroups(q *queue) {
	for _, g := range q.changedGroups {
		turn, can := q.TurnOf(g)
		if g.Listed && (!can || turn != g.Turn) {
			s.turns(q, g.Turn.Priority).remove(g.Turn)
			q.Rec.Turns[g.Turn.Priority+limits.MaxPriority]--
		}
		if can && (!g.Listed || turn != g.Turn) {
			s.turns(q, turn.Priority).insert(turn)
			q.Rec.Turns[turn.Priority+limits.MaxPriority]++
		}
		q.Rec.Grouped -= g.Counted
		g.Changed, g.Turn, g.Listed, g.Counted = false, turn, can, 0
		if can {
			g.Counted = g.Rec.Ready
			q.Rec.Grouped += g.Counted
		}
	}
	q.changedGroups = q.changedGroups[:0]
}

// storeTurns writes the places that sortGroups has changed.
func (s *state) storeTurns(q *queue) {
	for _, g := range q.dirtyGroups {
		if g.Listed == g.StoredListed && g.Turn == g.StoredTurn {
			continue
		}
		if g.StoredListed {
			s.Batch.Delete(store.TurnKey(q.Rec.Id, g.StoredTurn))
		}
		if g.Listed {
			s.Batch.Add(store.TurnKey(q.Rec.Id, g.Turn), nil)
		}
		g.StoredTurn, g.StoredListed = g.Turn, g.Listed
	}
}

// turns returns the window over the groups with one priority.
func (s *state) turns(q *queue, priority int8) *window[store.Turn] {
	w := q.turns[priority]
	if w == nil {
		if q.turns == nil {
			q.turns = map[int8]*window[store.Turn]{}
		}
		created := newWindow(s.windowMax, turnBefore, false)
		w = &created
		w.drop(store.Turn{Priority: priority})
		w.complete = q.Rec.Turns[priority+limits.MaxPriority] == 0
		q.turns[priority] = w
	}
	return w
}

// firstTurn returns the first of the groups with one priority. There must be one.
func (s *state) firstTurn(q *queue, priority int8) store.Turn {
	t, ok := s.turns(q, priority).first(func(from store.Turn, max int) []store.Turn {
		s.storeTurns(q)
		var items []store.Turn
		lower, upper := store.TurnsAfter(q.Rec.Id, from)
		s.Batch.Scan(lower, upper, func(key, _ []byte) bool {
			items = append(items, store.ParseTurn(key))
			return len(items) < max
		})
		return items
	})
	if !ok {
		s.Corrupt(fmt.Errorf("queue %s has no group with priority %d, but counts some", q.Rec.Name, priority))
	}
	return t
}

// deliverable returns how many ready messages can be leased. It is 0 exactly if a receive would neither
// return a message nor get a ticket of a limiter, and can be too high if groups have limits.
func (s *state) deliverable(q *queue) int64 {
	if q.isMember() {
		return q.limiter.deliverable(q, s.ownDeliverable(q))
	}
	return s.ownDeliverable(q)
}

// ownDeliverable is deliverable without the limits of the whole limiter.
func (s *state) ownDeliverable(q *queue) int64 {
	room := s.room(q)
	if allowed := q.allowedStarts(s.Now); allowed < room {
		if s.canResume(q) {
			allowed += q.Rec.Steps.Resuming
		}
		room = min(room, allowed)
	}
	if room > 0 && queuestate.PlainReady(q.Rec) == 0 && q.Rec.Settings.GetMaxLeasedPerGroup() > 0 {
		if _, ok := s.nextTurn(q); !ok {
			return 0
		}
	}
	return int64(min(room, queuestate.PlainReady(q.Rec)+q.Rec.Grouped))
}
