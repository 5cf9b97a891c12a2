package fsm

import (
	"fmt"

	"github.com/fastqueue/fastqueue/fsm/store"
)

// The order of deliveries: first the highest priority, then the group with the fewest leases, then the
// group that was served least recently, then the oldest message. Table 'w' lists the groups in this order.
// Messages without a group are one more group, which is part of the queue record and not in the table.

// next picks the message that a receive delivers. last is the group of the message before it, or nil. In
// a FIFO queue, one receive takes all messages of a group before it takes those of another.
func (s *state) next(q *queue, last *group) (*group, message, bool) {
	s.touch(q) // also counts the memory of the windows
	if q.rec.Draining != 0 {
		return s.nextToDrain(q)
	}
	g := last
	if g == nil || !q.isFIFO() || g.rec.Ready == 0 || g.rec.Limited || g.rec.Paused {
		turn, ok := s.nextTurn(q)
		if !ok {
			return nil, message{}, false
		}
		g = s.group(q, turn.Group)
	}
	r := s.first(q, g)
	if g.hash == 0 {
		// The first scan after a restart begins here. The bound depends on the commands alone and not on
		// the window, so it is the same on every replica.
		g.rec.Priority, g.rec.Low = int32(r.priority), r.number
	}
	return g, s.messageOf(q, g, r), true
}

// serve counts a delivery.
func (s *state) serve(q *queue, g *group, m *message) {
	q.takeTurn(g)
	q.change(g)
	if !m.resumes {
		s.countRate(q)
		s.countGroupRate(q, g)
	}
	if q.isMember() {
		q.limiter.countDelivery(q, g)
	}
}

// takeTurn puts a group behind all others.
func (q *queue) takeTurn(g *group) {
	q.rec.Turn++
	g.rec.Turn = q.rec.Turn
}

// nextTurn returns the place of the group that delivers next. It returns false if no group can deliver.
func (s *state) nextTurn(q *queue) (best store.Turn, found bool) {
	if len(q.rec.Turns) == 0 { // only messages without a group
		return best, plainReady(q.rec) > 0
	}
	s.sortGroups(q)
	if found = plainReady(q.rec) > 0; found {
		best = store.Turn{Priority: s.first(q, &q.plain).priority, Held: q.plain.rec.Held, Served: q.plain.rec.Turn}
	}
	limit := q.rec.Settings.GetMaxLeasedPerGroup()
	for priority := int8(len(q.rec.Turns) - 1 - MaxPriority); priority >= -MaxPriority && !(found && best.Priority > priority); priority-- {
		if q.rec.Turns[priority+MaxPriority] == 0 {
			continue
		}
		first := s.firstTurn(q, priority)
		if limit > 0 && !q.isFIFO() && first.Held >= limit { // then all groups with this priority are at the limit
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

// turnOf returns the place of a group among those that can deliver, or false if it cannot. A limit of
// leases does not count here, so that a new limit needs no new places.
func (q *queueRecord) turnOf(g *group) (store.Turn, bool) {
	if g.rec.Ready == 0 || g.rec.Paused || g.rec.Waits || g.rec.Limited && g.at(0).priority <= MaxPriority || g.rec.Held > 0 && q.isFIFO() {
		return store.Turn{}, false
	}
	return store.Turn{Priority: g.at(0).priority, Held: g.rec.Held, Served: g.rec.Turn, Group: g.hash}, true
}

// change records that the counters or the first message of a group are different now.
func (q *queue) change(g *group) {
	if g.hash == 0 || g.changed {
		return
	}
	if len(q.rec.Turns) == 0 {
		q.rec.Turns = make([]uint32, 2*MaxPriority+1)
	}
	if !g.dirty {
		g.dirty = true
		q.dirtyGroups = append(q.dirtyGroups, g)
	}
	g.changed = true
	q.changedGroups = append(q.changedGroups, g)
}

// sortGroups gives all groups that have changed their new place in the order.
func (s *state) sortGroups(q *queue) {
	for _, g := range q.changedGroups {
		turn, can := q.turnOf(g)
		if g.listed && (!can || turn != g.turn) {
			s.turns(q, g.turn.Priority).remove(g.turn)
			q.rec.Turns[g.turn.Priority+MaxPriority]--
		}
		if can && (!g.listed || turn != g.turn) {
			s.turns(q, turn.Priority).insert(turn)
			q.rec.Turns[turn.Priority+MaxPriority]++
		}
		q.rec.Grouped -= g.counted
		g.changed, g.turn, g.listed, g.counted = false, turn, can, 0
		if can {
			g.counted = g.rec.Ready
			q.rec.Grouped += g.counted
		}
	}
	q.changedGroups = q.changedGroups[:0]
}

// storeTurns writes the places that sortGroups has changed.
func (s *state) storeTurns(q *queue) {
	for _, g := range q.dirtyGroups {
		if g.listed == g.storedListed && g.turn == g.storedTurn {
			continue
		}
		if g.storedListed {
			s.batch.Delete(store.TurnKey(q.rec.Id, g.storedTurn))
		}
		if g.listed {
			s.batch.Add(store.TurnKey(q.rec.Id, g.turn), nil)
		}
		g.storedTurn, g.storedListed = g.turn, g.listed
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
		w.complete = q.rec.Turns[priority+MaxPriority] == 0
		q.turns[priority] = w
	}
	return w
}

// firstTurn returns the first of the groups with one priority. There must be one.
func (s *state) firstTurn(q *queue, priority int8) store.Turn {
	t, ok := s.turns(q, priority).first(func(from store.Turn, max int) []store.Turn {
		s.storeTurns(q)
		var items []store.Turn
		lower, upper := store.TurnsAfter(q.rec.Id, from)
		s.batch.Scan(lower, upper, func(key, _ []byte) bool {
			items = append(items, store.ParseTurn(key))
			return len(items) < max
		})
		return items
	})
	if !ok {
		s.corrupt(fmt.Errorf("queue %s has no group with priority %d, but counts some", q.rec.Name, priority))
	}
	return t
}

// room returns how many messages receives can lease now, if enough are ready and the rates allow it.
func (q *queueRecord) room() uint64 {
	settings := q.rec.Settings
	if settings.GetPaused() != 0 || q.rec.Pause != nil {
		return 0
	}
	limit := settings.GetMaxLeased()
	if limit == 0 {
		limit = MaxLeasesPerQueue
	}
	return min(limit-min(limit, q.rec.Leased), roomBesideTargets(q.rec))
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
	if allowed := q.allowedStarts(s.now); allowed < room {
		if s.canResume(q) {
			allowed += q.rec.Steps.Resuming
		}
		room = min(room, allowed)
	}
	if room > 0 && plainReady(q.rec) == 0 && q.rec.Settings.GetMaxLeasedPerGroup() > 0 {
		if _, ok := s.nextTurn(q); !ok {
			return 0
		}
	}
	return int64(min(room, plainReady(q.rec)+q.rec.Grouped))
}
