package fsm

import (
	"cmp"
	"math"
	"slices"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/jobstate"
	"github.com/fastqueue/fastqueue/fsm/internal/queuestate"
)

// Groups with the same name share the limits of a limiter, even if they are in different member
// queues. For each name, the limiter has a GroupRate record. It stores the rate, the pause, and the
// line of members that wait for a turn.
//
// While a member's ticket waits for a turn, the member's group has Group.waits. Like a paused group,
// it leaves the order of deliveries, and costs receives nothing. limiter.go decides which
// of a member's tickets get a turn.

// groupChange is a reason to review the line of a group.
type groupChange struct {
	hash   uint64
	member *queue // It is the member whose jobs have changed, or nil.
}

func (l *limiter) freeInGroup(hash uint64, r *fsmpb.GroupRate) uint64 {
	var leased uint64
	if l.q.Rec.Settings.GetMaxLeasedPerGroup() > 0 {
		for _, q := range l.members {
			if q.Rec.Leased > 0 {
				leased += l.s.leasesOfGroup(q, hash)
			}
		}
	}
	return queuestate.RoomOfGroup(l.q.Rec, r, leased, l.s.Now).Jobs
}

// leasesOfGroup returns how many jobs of a group a member has leased. The record of the group has this
// number, but reading one for each of 100 members would cost more than the job. So a member counts its
// leases in memory. After a start, it reads them once, as soon as there are few enough for one log entry.
func (s *state) leasesOfGroup(q *queue, hash uint64) uint64 {
	if q.groupLeases == nil && q.Rec.Leased > uint64(s.budget.duePerEntry) {
		s.touch(q) // counts the memory of the group
		g := s.group(q, hash).Rec
		return g.Held - g.Delayed
	}
	if q.groupLeases == nil {
		q.groupLeases = map[uint64]uint32{}
		for _, lease := range s.scanTimeline(q, jobstate.Leased, jobstate.Moment{}, math.MaxInt) {
			q.countGroupLease(jobstate.HashOfGroup(s.listed(q, lease.Number).Group), 1)
		}
	}
	return uint64(q.groupLeases[hash])
}

// countGroupLease counts the beginning (1) or the end (-1) of a lease.
func (q *queue) countGroupLease(hash uint64, n int) {
	if q.groupLeases == nil || hash == 0 {
		return
	}
	q.groupLeases[hash] += uint32(n)
	if q.groupLeases[hash] == 0 {
		delete(q.groupLeases, hash)
	}
}

// groupChanged runs after a message has entered (1) or left (-1) the counters of its group.
func (s *state) groupChanged(q *queue, g *jobstate.Group, state fsmpb.MessageState, n int) {
	if state == jobstate.Leased {
		q.countGroupLease(g.Hash, n)
	}
	if q.isMember() {
		q.limiter.countJob(state, n)
	}
	if state == jobstate.Ready && g.Rec.Waits {
		q.Rec.WaitingReady += uint64(n)
	}
	if g.Rec.Ready == 0 {
		q.setWaits(g, false)
	}
	if q.isMember() && (state == jobstate.Leased || g.Rec.Ready == 0) {
		q.limiter.noteGroup(groupChange{hash: g.Hash, member: q})
	}
}

func (q *queue) setWaits(g *jobstate.Group, waits bool) {
	if waits == g.Rec.Waits {
		return
	}
	if waits {
		q.Rec.WaitingGroups++
		q.Rec.WaitingReady += g.Rec.Ready
	} else {
		q.Rec.WaitingGroups--
		q.Rec.WaitingReady -= g.Rec.Ready
	}
	g.Rec.Waits = waits
	q.change(g)
}

// groupShares has what is left of each group's share during one receive.
type groupShares map[uint64]uint64

// takeShare reports whether a receive can deliver one more job of a member's group. If the group had
// no share to begin with, it waits afterwards.
func (l *limiter) takeShare(q *queue, g *jobstate.Group, shares groupShares) bool {
	if g.Hash == 0 {
		return true
	}
	left, hasAsked := shares[g.Hash]
	if !hasAsked {
		left = l.askForGroup(q, g)
	}
	shares[g.Hash] = left - min(left, 1)
	return left > 0
}

// askForGroup returns how many jobs a receive can take from a group that has a ready one. Without a share,
// the member gets a ticket. With a share, a delivery follows, so the member's ticket is used up.
func (l *limiter) askForGroup(q *queue, g *jobstate.Group) uint64 {
	r := l.s.groupRate(l.q, g.Hash)
	share := queuestate.Line(r.GetLine()).Share(q.Rec.Id, l.freeInGroup(g.Hash, r))
	if share == 0 {
		r = cmp.Or(r, &fsmpb.GroupRate{})
		l.storeLine(g.Hash, r, queuestate.Line(r.Line).WithRefused(q.Rec.Id))
		q.setWaits(g, true)
		if q.Rec.ClaimedGroup == 0 {
			q.Rec.ClaimedGroup = g.Hash
		}
	} else {
		l.leaveLine(q, g.Hash, r)
	}
	return share
}

// leaveLine removes the ticket of a member, if it has one. r can be nil.
func (l *limiter) leaveLine(q *queue, hash uint64, r *fsmpb.GroupRate) {
	if tickets := queuestate.Line(r.GetLine()); tickets.TicketOf(q.Rec.Id) != nil {
		l.storeLine(hash, r, tickets.Without(q.Rec.Id))
	}
}

// storeLine stores the record of a group with another line.
func (l *limiter) storeLine(hash uint64, r *fsmpb.GroupRate, next queuestate.Line) {
	l.s.touch(l.q)
	all := cmp.Or(l.q.Rec.GroupRates, &fsmpb.GroupRates{})
	all.Lines += uint64(min(1, len(next)) - min(1, len(r.Line)))
	l.q.Rec.GroupRates, r.Line = all, next
	l.s.reviewGroup(l.q, hash, r)
}

// noteGroup lets the end of the command review the line of a group.
func (l *limiter) noteGroup(c groupChange) {
	if c.hash == 0 || l.q.Rec.GroupRates.GetLines() == 0 {
		return
	}
	l.note(l.q)
	if n := len(l.changedGroups); n == 0 || l.changedGroups[n-1] != c {
		l.changedGroups = append(l.changedGroups, c)
	}
}

// reviewGroups removes all obsolete tickets before it gives turns, and gives those in the order of the
// hashes. So the order of the changes has no effect.
func (l *limiter) reviewGroups() {
	for _, q := range l.changed {
		if q.limiter == l && q.isStopped() {
			l.releaseClaim(q)
		}
	}
	changes := slices.DeleteFunc(l.changedGroups, func(c groupChange) bool { return l.awaitsRecheck(c.hash) })
	for _, c := range changes {
		if q := c.member; q != nil && l.s.group(q, c.hash).Rec.Ready == 0 {
			l.leaveLine(q, c.hash, l.s.groupRate(l.q, c.hash))
		}
	}
	slices.SortFunc(changes, func(a, b groupChange) int { return cmp.Compare(a.hash, b.hash) })
	for _, c := range changes {
		// A line whose timer is already due is skipped, because that timer will review it.
		if r := l.s.groupRate(l.q, c.hash); len(r.GetLine()) > 0 && r.DueMs > l.s.Now {
			l.reviewGroupLine(c.hash, r)
		}
	}
	l.changedGroups = l.changedGroups[:0]
}

// awaitsRecheck reports whether recheckGroups has yet to reach a group.
func (l *limiter) awaitsRecheck(hash uint64) bool {
	from := l.q.Rec.GroupRates.GetReviewFrom()
	return from != 0 && hash >= from
}

func (l *limiter) reviewGroupLine(hash uint64, r *fsmpb.GroupRate) {
	s, tickets, free := l.s, queuestate.Line(r.Line), l.freeInGroup(hash, r)
	changed := tickets.Lapse(s.Now, func(t *fsmpb.Ticket) int64 { return l.extraTurnMS(t, hash) })
	tickets = l.usableTickets(hash, tickets, free)
	tickets.GiveTurns(s.Now, free, func(t *fsmpb.Ticket) {
		changed = true
		l.setWaits(t, hash, queuestate.WaitsForTurn(t))
	})
	if changed || len(tickets) < len(r.Line) {
		l.storeLine(hash, r, tickets)
	}
}

// extraTurnMS returns how much longer a member keeps the turn of a group, or 0. It keeps its claimed group
// while it waits for the whole limiter, because it could otherwise never have both turns at the same time.
// That needs a write for each extension, so it does not apply while the limiter is paused.
func (l *limiter) extraTurnMS(t *fsmpb.Ticket, hash uint64) int64 {
	if whole := l.line().TicketOf(t.Member); whole == nil || whole.Absent {
		return 0
	}
	member, isPaused := l.s.byID[t.Member].Rec, l.q.Rec.Settings.GetPaused() != 0 || l.q.Rec.Pause != nil
	if member.ClaimedGroup == hash && !isPaused {
		return queuestate.LaterTurnMS
	}
	return 0
}

// setWaits changes the group of a ticket. Its queue may be gone, or may have left the limiter.
func (l *limiter) setWaits(t *fsmpb.Ticket, hash uint64, waits bool) {
	if q := l.s.byID[t.Member]; q != nil {
		l.s.touch(q)
		g := l.s.group(q, hash)
		q.setWaits(g, waits && g.Rec.Ready > 0)
	}
}

// recheckGroups begins a review of all lines of groups, after a change that names no group.
func (l *limiter) recheckGroups() {
	if l.q.Rec.GroupRates.GetLines() > 0 {
		l.s.touch(l.q)
		l.s.beginReview(l.q)
	}
}

// recheckGroup is the part of that review for one group. It removes the tickets of former members and
// of purged jobs. l can be nil.
func (l *limiter) recheckGroup(hash uint64) {
	if l == nil || l.q.Rec.GroupRates.GetLines() == 0 {
		return
	}
	r := l.s.groupRate(l.q, hash)
	if len(r.GetLine()) == 0 {
		return
	}
	l.storeLine(hash, r, slices.DeleteFunc(slices.Clone(r.Line), func(t *fsmpb.Ticket) bool {
		q := l.s.byID[t.Member]
		isValid := q != nil && q.limiter == l && l.s.group(q, hash).Rec.Ready > 0
		l.setWaits(t, hash, isValid && queuestate.WaitsForTurn(t))
		return !isValid
	}))
}
