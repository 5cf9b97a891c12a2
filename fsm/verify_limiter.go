package fsm

import (
	"slices"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/store"
)

// limiter checks a limiter, or the membership of another queue.
func (v *queueVerifier) limiter() {
	rec := v.q.rec
	if name := rec.Settings.GetLimitedBy(); name != "" && v.s.limiterNamed(name) == nil {
		v.report("%s is limited by %s, which is no limiter", v.name, name)
	}
	if len(rec.FullTargets) > 0 {
		v.wakesBy(store.DueRate, v.s.now+fullTargetMS)
	}
	if v.q.isLimiter() != (rec.Limiter != nil) || unfitForLimiter(rec.Settings) != nil {
		v.report("%s has settings and records that do not fit a limiter", v.name)
		return
	}
	l := v.s.limiterNamed(rec.Name)
	if l == nil {
		return
	}
	if v.messages != [moved + 1]uint64{} {
		v.report("%s is a limiter, but stores messages", v.name)
	}
	var leased, ready uint64
	for _, q := range v.s.members[l.rec.Id] {
		leased, ready = leased+q.rec.Leased, ready+q.rec.Ready
	}
	v.counts(v.name, "leased jobs of its members", rec.Limiter.Leased, leased)
	v.counts(v.name, "ready jobs of its members", rec.Limiter.Ready, ready)
	tickets := line(l.rec.Limiter.Line)
	isMember := func(q *queueRecord) bool { return q == l || slices.Contains(v.s.members[l.rec.Id], q) }
	for _, t := range tickets {
		if q := v.s.byID[t.Member]; q == nil || !isMember(q) || tickets.ticketOf(t.Member) != t {
			v.report("%s has a ticket for the ID %d, which is no member or has another one", v.name, t.Member)
		}
	}
	if due := lineDue(rec, v.s.now); due != 0 {
		v.wakesBy(store.DueRate, due)
	}
	if due := rec.RateDueMs; due == 0 || due > v.s.now {
		v.turns(tickets, roomOfLimiter(rec, v.s.now))
	}
}

// turns checks a line whose timer has not expired: exactly the tickets with a share have a turn.
func (v *queueVerifier) turns(tickets line, room freeRoom) {
	for _, t := range tickets {
		if hasShare := tickets.share(t.Member, room.jobs) > 0; !t.Absent && hasShare != (t.UntilMs > v.s.now) {
			v.report("%s has a ticket for the ID %d whose turn does not match its share", v.name, t.Member)
		}
	}
}

// lineOfGroup checks the line in a limiter's record of a group.
func (v *queueVerifier) lineOfGroup(hash uint64, r *fsmpb.GroupRate) {
	rec, l := v.q.rec, v.s.limiterNamed(v.q.rec.Name)
	if l == nil {
		v.report("%s has a line for a group, but is no limiter", v.name)
		return
	}
	if r.DueMs <= v.s.now || rec.GroupRates.GetReviewFrom() != 0 {
		return
	}
	if v.q.groupLineDue(r, v.s.now) < r.DueMs {
		v.report("%s looks at the line of a group too late", v.name)
	}
	var leased uint64
	for _, q := range v.s.members[l.rec.Id] {
		g := v.groupRecord(q.rec.Id, hash)
		leased += g.Held - g.Delayed
	}
	v.turns(r.Line, roomOfGroup(rec, r, leased, v.s.now))
}

func (v *verifier) groupRecord(queue, hash uint64) *fsmpb.Group {
	g := &fsmpb.Group{}
	if value, _ := v.Get(store.GroupKey(queue, hash)); decode(value, g) != nil {
		return &fsmpb.Group{} // groups reports it
	}
	return g
}

// waitingGroup checks that a limiter will end the wait of a group. That can be one that the queue has left.
func (v *queueVerifier) waitingGroup(name string, g *group) {
	hasTicket := func(l *queueRecord) bool {
		r := &fsmpb.GroupRate{}
		value, _ := v.Get(store.GroupRateKey(l.rec.Id, g.hash))
		return decode(value, r) == nil && waitsForTurn(line(r.Line).ticketOf(v.id))
	}
	if l := v.s.limiterNamed(v.q.rec.Settings.GetLimitedBy()); l != nil && hasTicket(l) {
		return
	}
	isReleasing := func(l *queueRecord) bool { return l.isLimiter() && l.rec.GroupRates.GetReviewFrom() != 0 }
	mayRelease := func(id uint64) bool { return isReleasing(v.s.byID[id]) && hasTicket(v.s.byID[id]) }
	if !slices.ContainsFunc(keysInOrder(v.s.byID), mayRelease) {
		v.report("%s waits for a limiter, but has no ticket", name)
	}
}
