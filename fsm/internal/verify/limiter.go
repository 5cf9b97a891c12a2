package verify

import (
	"slices"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/codec"
	"github.com/fastqueue/fastqueue/fsm/internal/jobstate"
	"github.com/fastqueue/fastqueue/fsm/internal/queuestate"
	"github.com/fastqueue/fastqueue/fsm/setting"
	"github.com/fastqueue/fastqueue/fsm/store"
)

// limiter checks a limiter, or the membership of another queue.
func (v *queueVerifier) limiter() {
	rec := v.q.Rec
	if name := rec.Settings.GetLimitedBy(); name != "" && v.s.limiterNamed(name) == nil {
		v.report("%s is limited by %s, which is no limiter", v.name, name)
	}
	if len(rec.FullTargets) > 0 {
		v.wakesBy(store.DueRate, v.s.Now+queuestate.FullTargetMS)
	}
	if v.q.IsLimiter() != (rec.Limiter != nil) || setting.UnfitForLimiter(rec.Settings) != nil {
		v.report("%s has settings and records that do not fit a limiter", v.name)
		return
	}
	l := v.s.limiterNamed(rec.Name)
	if l == nil {
		return
	}
	if v.messages != [jobstate.Moved + 1]uint64{} {
		v.report("%s is a limiter, but stores messages", v.name)
	}
	var leased, ready uint64
	for _, q := range v.s.Members[l.Rec.Id] {
		leased, ready = leased+q.Rec.Leased, ready+q.Rec.Ready
	}
	v.counts(v.name, "leased jobs of its members", rec.Limiter.Leased, leased)
	v.counts(v.name, "ready jobs of its members", rec.Limiter.Ready, ready)
	tickets := queuestate.Line(l.Rec.Limiter.Line)
	isMember := func(q *queuestate.Queue) bool { return q == l || slices.Contains(v.s.Members[l.Rec.Id], q) }
	for _, t := range tickets {
		if q := v.s.ByID[t.Member]; q == nil || !isMember(q) || tickets.TicketOf(t.Member) != t {
			v.report("%s has a ticket for the ID %d, which is no member or has another one", v.name, t.Member)
		}
	}
	if due := queuestate.LineDue(rec, v.s.Now); due != 0 {
		v.wakesBy(store.DueRate, due)
	}
	if due := rec.RateDueMs; due == 0 || due > v.s.Now {
		v.turns(tickets, queuestate.RoomOfLimiter(rec, v.s.Now))
	}
}

// turns checks a line whose timer has not expired: exactly the tickets with a share have a turn.
func (v *queueVerifier) turns(tickets queuestate.Line, room queuestate.FreeRoom) {
	for _, t := range tickets {
		if hasShare := tickets.Share(t.Member, room.Jobs) > 0; !t.Absent && hasShare != (t.UntilMs > v.s.Now) {
			v.report("%s has a ticket for the ID %d whose turn does not match its share", v.name, t.Member)
		}
	}
}

// lineOfGroup checks the line in a limiter's record of a group.
func (v *queueVerifier) lineOfGroup(hash uint64, r *fsmpb.GroupRate) {
	rec, l := v.q.Rec, v.s.limiterNamed(v.q.Rec.Name)
	if l == nil {
		v.report("%s has a line for a group, but is no limiter", v.name)
		return
	}
	if r.DueMs <= v.s.Now || rec.GroupRates.GetReviewFrom() != 0 {
		return
	}
	if v.q.GroupLineDue(r, v.s.Now) < r.DueMs {
		v.report("%s looks at the line of a group too late", v.name)
	}
	var leased uint64
	for _, q := range v.s.Members[l.Rec.Id] {
		g := v.groupRecord(q.Rec.Id, hash)
		leased += g.Held - g.Delayed
	}
	v.turns(r.Line, queuestate.RoomOfGroup(rec, r, leased, v.s.Now))
}

func (v *verifier) groupRecord(queue, hash uint64) *fsmpb.Group {
	g := &fsmpb.Group{}
	if value, _ := v.Get(store.GroupKey(queue, hash)); codec.Decode(value, g) != nil {
		return &fsmpb.Group{} // groups reports it
	}
	return g
}

// waitingGroup checks that a limiter will end the wait of a group. That can be one that the queue has left.
func (v *queueVerifier) waitingGroup(name string, g *jobstate.Group) {
	hasTicket := func(l *queuestate.Queue) bool {
		r := &fsmpb.GroupRate{}
		value, _ := v.Get(store.GroupRateKey(l.Rec.Id, g.Hash))
		return codec.Decode(value, r) == nil && queuestate.WaitsForTurn(queuestate.Line(r.Line).TicketOf(v.id))
	}
	if l := v.s.limiterNamed(v.q.Rec.Settings.GetLimitedBy()); l != nil && hasTicket(l) {
		return
	}
	isReleasing := func(l *queuestate.Queue) bool { return l.IsLimiter() && l.Rec.GroupRates.GetReviewFrom() != 0 }
	mayRelease := func(id uint64) bool { return isReleasing(v.s.ByID[id]) && hasTicket(v.s.ByID[id]) }
	if !slices.ContainsFunc(sortedKeys(v.s.ByID), mayRelease) {
		v.report("%s waits for a limiter, but has no ticket", name)
	}
}
