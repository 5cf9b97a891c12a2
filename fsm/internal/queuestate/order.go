package queuestate

import (
	"github.com/fastqueue/fastqueue/fsm/internal/jobstate"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/fsm/store"
)

// Holds reports whether a message counts for Group.held.
func (q *Queue) Holds(m *jobstate.Message) bool {
	return m.State == jobstate.Leased || m.State == jobstate.Delayed && m.Deliveries > 0 && q.IsFIFO() && !m.AwaitsKey()
}

// TurnOf returns the place of a group among those that can deliver, or false if it cannot. A limit of
// leases does not count here, so that a new limit needs no new places.
func (q *Queue) TurnOf(g *jobstate.Group) (store.Turn, bool) {
	if g.Rec.Ready == 0 || g.Rec.Paused || g.Rec.Waits || g.Rec.Limited && g.At(0).Priority <= limits.MaxPriority || g.Rec.Held > 0 && q.IsFIFO() {
		return store.Turn{}, false
	}
	return store.Turn{Priority: g.At(0).Priority, Held: g.Rec.Held, Served: g.Rec.Turn, Group: g.Hash}, true
}

// Room returns how many messages receives can lease now, if enough are ready and the rates allow it.
func (q *Queue) Room() uint64 {
	settings := q.Rec.Settings
	if settings.GetPaused() != 0 || q.Rec.Pause != nil {
		return 0
	}
	limit := settings.GetMaxLeased()
	if limit == 0 {
		limit = limits.MaxLeasesPerQueue
	}
	return min(limit-min(limit, q.Rec.Leased), RoomBesideTargets(q.Rec))
}
