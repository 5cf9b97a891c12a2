package query

import (
	"cmp"

	"github.com/fastqueue/fastqueue/fsm/access"
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/jobstate"
	"github.com/fastqueue/fastqueue/fsm/internal/queuestate"
	"github.com/fastqueue/fastqueue/fsm/store"
)

// limiterOf returns the record of a member's limiter, or nil.
func (v *View) limiterOf(q *fsmpb.Queue) *fsmpb.Queue {
	name := q.Settings.GetLimitedBy()
	if name == "" {
		return nil
	}
	if v.lastLimiter.GetName() != name { // a list often has many members in a row
		v.lastLimiter = Get(v, store.QueueKey(name), &fsmpb.Queue{})
	}
	return v.lastLimiter
}

// membersOf returns the members of a limiter, sorted by name.
func (v *View) membersOf(limiter *fsmpb.Queue) (members []*fsmpb.Queue) {
	names := v.reader.published.Queue(limiter.Name).Members.Load()
	if names == nil {
		return nil
	}
	for _, name := range *names { // the published names can be newer than the view
		if q := Get(v, store.QueueKey(name), &fsmpb.Queue{}); q.GetSettings().GetLimitedBy() == limiter.Name {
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
	room := queuestate.RoomOfLimiter(l, v.now())
	shown := &fsmpb.LimiterInfo{Leased: l.Limiter.Leased, Ready: l.Limiter.Ready}
	if l != q {
		shown.Room, shown.WaitingGroups = demandRoom(l, q), q.WaitingGroups
		room = room.ForMember(l.Limiter.Line, q)
		if q.Ready == 0 || (&queuestate.Queue{Rec: q}).Room() == 0 {
			room = queuestate.FreeRoom{}
		}
	}
	shown.Limit, shown.UntilMs = room.Limit, room.UntilMS
	return shown
}

// demandRoom returns how many more jobs a limiter lets a member run. The jobs of other members do not
// count, because a member without demand would get no worker, and so never a turn.
func demandRoom(l, member *fsmpb.Queue) uint64 {
	leases := (&queuestate.Queue{Rec: l}).Room()
	room := min(leases-min(leases, member.Leased), member.Ready-member.WaitingReady, queuestate.RoomBesideTargets(member))
	for _, rate := range [...]uint32{l.Settings.GetMaxPerSecond(), l.Settings.GetMaxPerPeriod()} {
		room = min(room, cmp.Or(uint64(rate), room))
	}
	return room
}

// visibleMembers lists those members of a limiter that a caller may look at.
func (v *View) visibleMembers(by *access.Caller, limiter *fsmpb.Queue) (members []*fsmpb.LimiterMember) {
	for _, q := range v.membersOf(limiter) {
		if by.May(fsmpb.Verb_LOOK, q.Name) {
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
		return errcode.BlockedByMemberPause
	case queuestate.RoomBesideTargets(q) == 0:
		return errcode.BlockedByFullTarget
	}
	return v.limiterInfo(q).GetLimit()
}

// limiterBlocker is the part of blocker for the limiter of a queue. It returns nil if that allows a job of the group g.
func (v *View) limiterBlocker(q *fsmpb.Queue, g *fsmpb.Group) *fsmpb.WaitReason {
	var room queuestate.FreeRoom
	if l := v.limiterOf(q); l.GetLimiter() != nil {
		room = queuestate.RoomOfLimiter(l, v.now()).ForMember(l.Limiter.Line, q)
		isPaused := room.Limit == errcode.BlockedByQueuePause || room.Limit == errcode.BlockedByJobPause
		if ofGroup := v.roomOfGroup(l, q, jobstate.HashOfGroup(g.GetName())); ofGroup.Limit != "" && !isPaused {
			room = ofGroup
		}
	}
	if room.Limit == "" && !g.GetWaits() {
		return nil
	}
	return &fsmpb.WaitReason{Blocker: errcode.BlockedByLimiter, Limit: cmp.Or(room.Limit, errcode.BlockedByTurn), UntilMs: room.UntilMS}
}

// roomOfGroup returns what a limiter allows to a group of its member q. Jobs without a group have no limit.
func (v *View) roomOfGroup(l, q *fsmpb.Queue, hash uint64) queuestate.FreeRoom {
	if hash == 0 {
		return queuestate.FreeRoom{}
	}
	var leased uint64
	if l.Settings.GetMaxLeasedPerGroup() > 0 {
		for _, member := range v.membersOf(l) {
			g := Get(v, store.GroupKey(member.Id, hash), &fsmpb.Group{})
			leased += g.GetHeld() - g.GetDelayed()
		}
	}
	r := Get(v, store.GroupRateKey(l.Id, hash), &fsmpb.GroupRate{})
	return queuestate.RoomOfGroup(l, r, leased, v.now()).ForMember(r.GetLine(), q)
}

// addLimiterState adds the pause and the rate that a group has in the limiter of its queue, unless its own last longer.
func (v *View) addLimiterState(q *fsmpb.Queue, g *fsmpb.GroupInfo) {
	l := v.limiterOf(q)
	if l.GetGroupRates().GetCount() == 0 || g.Name == "" {
		return
	}
	r := Get(v, store.GroupRateKey(l.Id, jobstate.HashOfGroup(g.Name)), &fsmpb.GroupRate{})
	if r.GetPause().GetUntilMs() > g.Pause.GetUntilMs() {
		g.Pause = r.Pause
	}
	if room := queuestate.RoomOfGroup(l, r, 0, v.now()); room.Limit == errcode.BlockedByGroupRate {
		g.LimitedUntilMs = max(g.LimitedUntilMs, room.UntilMS)
	}
}
