package fsm

import (
	"cmp"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/store"
)

// limiterOf returns the record of a member's limiter, or nil.
func (v *View) limiterOf(q *fsmpb.Queue) *fsmpb.Queue {
	name := q.Settings.GetLimitedBy()
	if name == "" {
		return nil
	}
	if v.lastLimiter.GetName() != name { // a list often has many members in a row
		v.lastLimiter = get(v, store.QueueKey(name), &fsmpb.Queue{})
	}
	return v.lastLimiter
}

// membersOf returns the members of a limiter, sorted by name.
func (v *View) membersOf(limiter *fsmpb.Queue) (members []*fsmpb.Queue) {
	names := v.f.shared.queue(limiter.Name).members.Load()
	if names == nil {
		return nil
	}
	for _, name := range *names { // the published names can be newer than the view
		if q := get(v, store.QueueKey(name), &fsmpb.Queue{}); q.GetSettings().GetLimitedBy() == limiter.Name {
			members = append(members, q)
		}
	}
	return members
}

// limiterInfo describes a limiter, or the limiter of a member. It returns nil for other queues.
func (v *View) limiterInfo(q *fsmpb.Queue) *fsmpb.LimiterInfo {
	l := q
	if q.Limiter == nil {
		l = v.limiterOf(q)
	}
	if l.GetLimiter() == nil {
		return nil
	}
	room := roomOfLimiter(l, v.now())
	shown := &fsmpb.LimiterInfo{Leased: l.Limiter.Leased, Ready: l.Limiter.Ready}
	if l != q {
		shown.Room, shown.WaitingGroups = demandRoom(l, q), q.WaitingGroups
		room = room.forMember(l.Limiter.Line, q)
		if q.Ready == 0 || (&queueRecord{rec: q}).room() == 0 {
			room = freeRoom{}
		}
	}
	shown.Limit, shown.UntilMs = room.limit, room.untilMS
	return shown
}

// forMember returns the part of the room that a line leaves to a member.
func (r freeRoom) forMember(tickets line, q *fsmpb.Queue) freeRoom {
	if r.jobs = tickets.share(q.Id, r.jobs); r.jobs == 0 {
		r.limit = cmp.Or(r.limit, BlockedByTurn)
	}
	return r
}

// demandRoom returns how many more jobs a limiter lets a member run. The jobs of other members do not
// count, because a member without demand would get no worker, and so never a turn.
func demandRoom(l, member *fsmpb.Queue) uint64 {
	leases := (&queueRecord{rec: l}).room()
	room := min(leases-min(leases, member.Leased), member.Ready-member.WaitingReady, roomBesideTargets(member))
	for _, rate := range [...]uint32{l.Settings.GetMaxPerSecond(), l.Settings.GetMaxPerPeriod()} {
		room = min(room, cmp.Or(uint64(rate), room))
	}
	return room
}

// visibleMembers lists those members of a limiter that a caller may look at.
func (v *View) visibleMembers(by *caller, limiter *fsmpb.Queue) (members []*fsmpb.LimiterMember) {
	for _, q := range v.membersOf(limiter) {
		if by.may(fsmpb.Verb_LOOK, q.Name) {
			members = append(members, &fsmpb.LimiterMember{
				Queue: q.Name, Leased: q.Leased, Ready: q.Ready, Limit: v.limitOfMember(q), WaitingGroups: q.WaitingGroups,
			})
		}
	}
	return members
}

// limitOfMember returns why a member delivers nothing, or an empty string.
func (v *View) limitOfMember(q *fsmpb.Queue) string {
	switch {
	case q.Settings.GetPaused() != 0:
		return BlockedByMemberPause
	case roomBesideTargets(q) == 0:
		return BlockedByFullTarget
	}
	return v.limiterInfo(q).GetLimit()
}

// limiterBlocker is the part of blocker for the limiter of a queue. It returns nil if that allows a job of the group g.
func (v *View) limiterBlocker(q *fsmpb.Queue, g *fsmpb.Group) *fsmpb.WaitReason {
	var room freeRoom
	if l := v.limiterOf(q); l.GetLimiter() != nil {
		room = roomOfLimiter(l, v.now()).forMember(l.Limiter.Line, q)
		isPaused := room.limit == BlockedByQueuePause || room.limit == BlockedByJobPause
		if ofGroup := v.roomOfGroup(l, q, hashOfGroup(g.GetName())); ofGroup.limit != "" && !isPaused {
			room = ofGroup
		}
	}
	if room.limit == "" && !g.GetWaits() {
		return nil
	}
	return &fsmpb.WaitReason{Blocker: BlockedByLimiter, Limit: cmp.Or(room.limit, BlockedByTurn), UntilMs: room.untilMS}
}

// roomOfGroup returns what a limiter allows to a group of its member q. Jobs without a group have no limit.
func (v *View) roomOfGroup(l, q *fsmpb.Queue, hash uint64) freeRoom {
	if hash == 0 {
		return freeRoom{}
	}
	var leased uint64
	if l.Settings.GetMaxLeasedPerGroup() > 0 {
		for _, member := range v.membersOf(l) {
			g := get(v, store.GroupKey(member.Id, hash), &fsmpb.Group{})
			leased += g.GetHeld() - g.GetDelayed()
		}
	}
	r := get(v, store.GroupRateKey(l.Id, hash), &fsmpb.GroupRate{})
	return roomOfGroup(l, r, leased, v.now()).forMember(r.GetLine(), q)
}

// addLimiterState adds the pause and the rate that a group has in the limiter of its queue, unless its own last longer.
func (v *View) addLimiterState(q *fsmpb.Queue, g *fsmpb.GroupInfo) {
	l := v.limiterOf(q)
	if l.GetGroupRates().GetCount() == 0 || g.Name == "" {
		return
	}
	r := get(v, store.GroupRateKey(l.Id, hashOfGroup(g.Name)), &fsmpb.GroupRate{})
	if r.GetPause().GetUntilMs() > g.Pause.GetUntilMs() {
		g.Pause = r.Pause
	}
	if room := roomOfGroup(l, r, 0, v.now()); room.limit == BlockedByGroupRate {
		g.LimitedUntilMs = max(g.LimitedUntilMs, room.untilMS)
	}
}
