package fsm

import (
	"slices"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/queuestate"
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
	return q.Rec.Settings.GetPaused() != 0 || queuestate.RoomBesideTargets(q.Rec) == 0
}

// releaseClaim ends the turn or the wait of the claimed group. The ticket keeps its place, so a receive
// can release the claim first, and then either deliver from that group or claim it again.
func (l *limiter) releaseClaim(q *queue) {
	hash := q.Rec.ClaimedGroup
	if hash == 0 {
		return
	}
	l.s.touch(q)
	q.Rec.ClaimedGroup = 0
	r := l.s.groupRate(l.q, hash)
	if t := queuestate.Line(r.GetLine()).TicketOf(q.Rec.Id); t != nil && !t.Absent {
		t.Absent, t.UntilMs = true, 0
		l.setWaits(t, hash, false)
		l.storeLine(hash, r, r.Line)
	}
}

// allowTurns runs after a receive that could have delivered this many more jobs.
func (l *limiter) allowTurns(q *queue, jobs uint64) {
	if turns := min(jobs, q.Rec.WaitingGroups); turns != q.Rec.TurnsLeft {
		l.s.touch(q)
		q.Rec.TurnsLeft = turns
	}
}

// usableTickets returns the line of a group without the tickets that are due for a turn which their
// member cannot use. It counts the turns that the remaining tickets will get.
func (l *limiter) usableTickets(hash uint64, tickets queuestate.Line, free uint64) queuestate.Line {
	return slices.DeleteFunc(slices.Clone(tickets), func(t *fsmpb.Ticket) bool {
		if queuestate.WaitsForTurn(t) && free > 0 && !l.spendTurn(t, hash) {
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
	isClaimed := q.Rec.ClaimedGroup == hash
	if q.isStopped() || !isClaimed && q.Rec.TurnsLeft == 0 {
		return false
	}
	l.s.touch(q)
	q.Rec.TurnsLeft -= min(q.Rec.TurnsLeft, 1)
	t.Missed = t.Missed && isClaimed
	return true
}
