package fsm

import (
	"cmp"
	"math"
	"slices"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// Groups with the same name share the limits of a limiter, even if they are in different member
// queues. For each name, the limiter has a GroupRate record. It stores the rate, the pause, and the
// line of members that wait for a turn.
//
// While a member's ticket waits for a turn, the member's group has Group.waits. Like a paused group,
// it leaves the order of deliveries, and costs receives nothing. limiter_reserve.go decides which
// of a member's tickets get a turn.

// idleLineMS is the timer of a line that only waits for leases, because each GroupRate needs one.
const idleLineMS = 3_600_000

// groupChange is a reason to review the line of a group.
type groupChange struct {
	hash   uint64
	member *queue // It is the member whose jobs have changed, or nil.
}

// roomOfGroup returns the free room of a group name with leased jobs in all members. r can be nil.
func roomOfGroup(limiter *fsmpb.Queue, r *fsmpb.GroupRate, leased uint64, now int64) freeRoom {
	leases := cmp.Or(limiter.Settings.GetMaxLeasedPerGroup(), math.MaxUint64)
	starts, nextStart := uint64(math.MaxUint64), int64(0)
	if limit := limiter.Settings.GetMaxPerPeriodPerGroup(); limit > 0 {
		starts, nextStart = perPeriod(limiter.Settings, limit).allows(r.GetRecent(), now)
	}
	switch {
	case r.GetPause() != nil:
		return freeRoom{limit: BlockedByGroupPause, untilMS: r.Pause.UntilMs}
	case leased >= leases:
		return freeRoom{limit: BlockedByGroupLeases}
	case starts == 0:
		return freeRoom{limit: BlockedByGroupRate, untilMS: nextStart}
	}
	return freeRoom{jobs: min(leases-leased, starts)}
}

func (l *limiter) freeInGroup(hash uint64, r *fsmpb.GroupRate) uint64 {
	var leased uint64
	if l.q.rec.Settings.GetMaxLeasedPerGroup() > 0 {
		for _, q := range l.members {
			if q.rec.Leased > 0 {
				leased += l.s.leasesOfGroup(q, hash)
			}
		}
	}
	return roomOfGroup(l.q.rec, r, leased, l.s.now).jobs
}

// leasesOfGroup returns how many jobs of a group a member has leased. The record of the group has this
// number, but reading one for each of 100 members would cost more than the job. So a member counts its
// leases in memory. After a start, it reads them once, as soon as there are few enough for one log entry.
func (s *state) leasesOfGroup(q *queue, hash uint64) uint64 {
	if q.groupLeases == nil && q.rec.Leased > uint64(s.budget.duePerEntry) {
		s.touch(q) // counts the memory of the group
		g := s.group(q, hash).rec
		return g.Held - g.Delayed
	}
	if q.groupLeases == nil {
		q.groupLeases = map[uint64]uint32{}
		for _, lease := range s.scanTimeline(q, leased, moment{}, math.MaxInt) {
			q.countGroupLease(hashOfGroup(s.listed(q, lease.number).group), 1)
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
func (s *state) groupChanged(q *queue, g *group, state fsmpb.MessageState, n int) {
	if state == leased {
		q.countGroupLease(g.hash, n)
	}
	if q.isMember() {
		q.limiter.countJob(state, n)
	}
	if state == ready && g.rec.Waits {
		q.rec.WaitingReady += uint64(n)
	}
	if g.rec.Ready == 0 {
		q.setWaits(g, false)
	}
	if q.isMember() && (state == leased || g.rec.Ready == 0) {
		q.limiter.noteGroup(groupChange{hash: g.hash, member: q})
	}
}

func (q *queue) setWaits(g *group, waits bool) {
	if waits == g.rec.Waits {
		return
	}
	if waits {
		q.rec.WaitingGroups++
		q.rec.WaitingReady += g.rec.Ready
	} else {
		q.rec.WaitingGroups--
		q.rec.WaitingReady -= g.rec.Ready
	}
	g.rec.Waits = waits
	q.change(g)
}

// groupShares has what is left of each group's share during one receive.
type groupShares map[uint64]uint64

// takeShare reports whether a receive can deliver one more job of a member's group. If the group had
// no share to begin with, it waits afterwards.
func (l *limiter) takeShare(q *queue, g *group, shares groupShares) bool {
	if g.hash == 0 {
		return true
	}
	left, hasAsked := shares[g.hash]
	if !hasAsked {
		left = l.askForGroup(q, g)
	}
	shares[g.hash] = left - min(left, 1)
	return left > 0
}

// askForGroup returns how many jobs a receive can take from a group that has a ready one. Without a share,
// the member gets a ticket. With a share, a delivery follows, so the member's ticket is used up.
func (l *limiter) askForGroup(q *queue, g *group) uint64 {
	r := l.s.groupRate(l.q, g.hash)
	share := line(r.GetLine()).share(q.rec.Id, l.freeInGroup(g.hash, r))
	if share == 0 {
		r = cmp.Or(r, &fsmpb.GroupRate{})
		l.storeLine(g.hash, r, line(r.Line).withRefused(q.rec.Id))
		q.setWaits(g, true)
		if q.rec.ClaimedGroup == 0 {
			q.rec.ClaimedGroup = g.hash
		}
	} else {
		l.leaveLine(q, g.hash, r)
	}
	return share
}

// leaveLine removes the ticket of a member, if it has one. r can be nil.
func (l *limiter) leaveLine(q *queue, hash uint64, r *fsmpb.GroupRate) {
	if tickets := line(r.GetLine()); tickets.ticketOf(q.rec.Id) != nil {
		l.storeLine(hash, r, tickets.without(q.rec.Id))
	}
}

// storeLine stores the record of a group with another line.
func (l *limiter) storeLine(hash uint64, r *fsmpb.GroupRate, next line) {
	l.s.touch(l.q)
	all := cmp.Or(l.q.rec.GroupRates, &fsmpb.GroupRates{})
	all.Lines += uint64(min(1, len(next)) - min(1, len(r.Line)))
	l.q.rec.GroupRates, r.Line = all, next
	l.s.reviewGroup(l.q, hash, r)
}

// groupLineDue returns when the line in a limiter's record of a group needs a review, or 0 if there is none.
func (q *queueRecord) groupLineDue(r *fsmpb.GroupRate, now int64) int64 {
	if len(r.Line) == 0 {
		return 0
	}
	latest := now + idleLineMS
	if r.DueMs > now { // keeping the timer saves writes, and a review that comes too early changes nothing
		latest = r.DueMs
	}
	return earliest(latest, line(r.Line).due(now, q.groupRate().nextExpiry(r.Recent, now)))
}

// noteGroup lets the end of the command review the line of a group.
func (l *limiter) noteGroup(c groupChange) {
	if c.hash == 0 || l.q.rec.GroupRates.GetLines() == 0 {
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
		if q := c.member; q != nil && l.s.group(q, c.hash).rec.Ready == 0 {
			l.leaveLine(q, c.hash, l.s.groupRate(l.q, c.hash))
		}
	}
	slices.SortFunc(changes, func(a, b groupChange) int { return cmp.Compare(a.hash, b.hash) })
	for _, c := range changes {
		// A line whose timer is already due is skipped, because that timer will review it.
		if r := l.s.groupRate(l.q, c.hash); len(r.GetLine()) > 0 && r.DueMs > l.s.now {
			l.reviewGroupLine(c.hash, r)
		}
	}
	l.changedGroups = l.changedGroups[:0]
}

// awaitsRecheck reports whether recheckGroups has yet to reach a group.
func (l *limiter) awaitsRecheck(hash uint64) bool {
	from := l.q.rec.GroupRates.GetReviewFrom()
	return from != 0 && hash >= from
}

func (l *limiter) reviewGroupLine(hash uint64, r *fsmpb.GroupRate) {
	s, tickets, free := l.s, line(r.Line), l.freeInGroup(hash, r)
	changed := tickets.lapse(s.now, func(t *fsmpb.Ticket) int64 { return l.extraTurnMS(t, hash) })
	tickets = l.usableTickets(hash, tickets, free)
	tickets.giveTurns(s.now, free, func(t *fsmpb.Ticket) {
		changed = true
		l.setWaits(t, hash, waitsForTurn(t))
	})
	if changed || len(tickets) < len(r.Line) {
		l.storeLine(hash, r, tickets)
	}
}

// extraTurnMS returns how much longer a member keeps the turn of a group, or 0. It keeps its claimed group
// while it waits for the whole limiter, because it could otherwise never have both turns at the same time.
// That needs a write for each extension, so it does not apply while the limiter is paused.
func (l *limiter) extraTurnMS(t *fsmpb.Ticket, hash uint64) int64 {
	if whole := l.line().ticketOf(t.Member); whole == nil || whole.Absent {
		return 0
	}
	member, isPaused := l.s.byID[t.Member].rec, l.q.rec.Settings.GetPaused() != 0 || l.q.rec.Pause != nil
	if member.ClaimedGroup == hash && !isPaused {
		return laterTurnMS
	}
	return 0
}

// setWaits changes the group of a ticket. Its queue may be gone, or may have left the limiter.
func (l *limiter) setWaits(t *fsmpb.Ticket, hash uint64, waits bool) {
	if q := l.s.byID[t.Member]; q != nil {
		l.s.touch(q)
		g := l.s.group(q, hash)
		q.setWaits(g, waits && g.rec.Ready > 0)
	}
}

// recheckGroups begins a review of all lines of groups, after a change that names no group.
func (l *limiter) recheckGroups() {
	if l.q.rec.GroupRates.GetLines() > 0 {
		l.s.touch(l.q)
		l.s.beginReview(l.q)
	}
}

// recheckGroup is the part of that review for one group. It removes the tickets of former members and
// of purged jobs. l can be nil.
func (l *limiter) recheckGroup(hash uint64) {
	if l == nil || l.q.rec.GroupRates.GetLines() == 0 {
		return
	}
	r := l.s.groupRate(l.q, hash)
	if len(r.GetLine()) == 0 {
		return
	}
	l.storeLine(hash, r, slices.DeleteFunc(slices.Clone(r.Line), func(t *fsmpb.Ticket) bool {
		q := l.s.byID[t.Member]
		isValid := q != nil && q.limiter == l && l.s.group(q, hash).rec.Ready > 0
		l.setWaits(t, hash, isValid && waitsForTurn(t))
		return !isValid
	}))
}
