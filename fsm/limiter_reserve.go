package fsm

import (
	"slices"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// A turn keeps a group from all other members, and one refused receive takes a ticket in every busy
// group. So a member gets only as many turns as its latest receive had room for, and its other tickets
// are dropped when their groups become free. With 20 tickets and one slot, it reserves one group.
//
// A worker that always finds other work would then never get a group that another member floods. So a
// member also claims the first group that refuses a receive, which is the one it has served least
// recently. Only this group gets a turn while the worker is busy, and only this turn can be long.

// isStopped reports whether a member can use no turn, even if it has a free worker.
func (q *queue) isStopped() bool {
	return q.rec.Settings.GetPaused() != 0 || roomBesideTargets(q.rec) == 0
}

// releaseClaim ends the turn or the wait of the claimed group. The ticket keeps its place, so a receive
// can release the claim first, and then either deliver from that group or claim it again.
func (l *limiter) releaseClaim(q *queue) {
	hash := q.rec.ClaimedGroup
	if hash == 0 {
		return
	}
	l.s.touch(q)
	q.rec.ClaimedGroup = 0
	r := l.s.groupRate(l.q, hash)
	if t := line(r.GetLine()).ticketOf(q.rec.Id); t != nil && !t.Absent {
		t.Absent, t.UntilMs = true, 0
		l.setWaits(t, hash, false)
		l.storeLine(hash, r, r.Line)
	}
}

// allowTurns runs after a receive that could have delivered this many more jobs.
func (l *limiter) allowTurns(q *queue, jobs uint64) {
	if turns := min(jobs, q.rec.WaitingGroups); turns != q.rec.TurnsLeft {
		l.s.touch(q)
		q.rec.TurnsLeft = turns
	}
}

// usableTickets returns the line of a group without the tickets that are due for a turn which their
// member cannot use. It counts the turns that the remaining tickets will get.
func (l *limiter) usableTickets(hash uint64, tickets line, free uint64) line {
	return slices.DeleteFunc(slices.Clone(tickets), func(t *fsmpb.Ticket) bool {
		if waitsForTurn(t) && free > 0 && !l.spendTurn(t, hash) {
			l.setWaits(t, hash, false)
			return true
		}
		if !t.Absent && free > 0 {
			free--
		}
		return false
	})
}

// spendTurn reports whether the member of a ticket may have a turn, and counts it if so.
func (l *limiter) spendTurn(t *fsmpb.Ticket, hash uint64) bool {
	q := l.s.byID[t.Member]
	isClaimed := q.rec.ClaimedGroup == hash
	if q.isStopped() || !isClaimed && q.rec.TurnsLeft == 0 {
		return false
	}
	l.s.touch(q)
	q.rec.TurnsLeft -= min(q.rec.TurnsLeft, 1)
	t.Missed = t.Missed && isClaimed
	return true
}
