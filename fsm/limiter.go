package fsm

import (
	"slices"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/jobstate"
	"github.com/fastqueue/fastqueue/fsm/internal/queuestate"
	"github.com/fastqueue/fastqueue/fsm/store"
)

// A limiter is a queue that stores nothing. Its limits apply to the sum of its members, which are the
// queues that name it in limited_by (limiter_member.go). Its rates and pauses use the same records
// and timers as those of any queue.
//
// A delivery needs a share of the whole limiter's room, and one of its group's room
// (limiter_group.go). Each has a line in which refused members wait (internal/queuestate/limiter_line.go).
//
// A command only notes what it changes, and endCommand reviews the lines. A review in the middle
// would see room that does not exist, because a renewal ends a lease before it begins the next one.

// limiter is the working copy of a limiter.
type limiter struct {
	s       *state
	q       *queue   // has the settings and the record
	members []*queue // not stored, because load finds them again

	changed       []*queue      // the limiter or members that the current command has touched
	changedGroups []groupChange // the groups whose lines the current command can have changed

	// The record of a group that was stored last, or nil. Each job of a contested group reads it
	// three times, and its line can have 100 tickets.
	lastHash uint64
	lastRate *fsmpb.GroupRate
}

func (l *limiter) line() queuestate.Line { return l.q.Rec.Limiter.Line }

// countJob counts a job of a member that enters (1) or leaves (-1) a state.
func (l *limiter) countJob(state fsmpb.MessageState, n int) {
	switch state {
	case jobstate.Leased:
		l.q.Rec.Limiter.Leased += uint64(n)
	case jobstate.Ready:
		l.q.Rec.Limiter.Ready += uint64(n)
	}
}

// countMember counts all jobs of a member when they begin (1) or cease (-1) to be those of the limiter.
func (l *limiter) countMember(q *queue, n int) {
	l.s.touch(l.q)
	l.countJob(jobstate.Leased, n*int(q.Rec.Leased))
	l.countJob(jobstate.Ready, n*int(q.Rec.Ready))
}

func (l *limiter) share(q *queue) uint64 {
	return l.line().Share(q.Rec.Id, queuestate.RoomOfLimiter(l.q.Rec, l.s.Now).Jobs)
}

// ask returns how many jobs a receive can take from a member. If the limiter refuses a member that
// could deliver, the member waits in the line.
func (l *limiter) ask(q *queue) uint64 {
	share := l.share(q)
	if share == 0 {
		l.s.touch(q)
		if l.canDeliver(q) {
			l.q.Rec.Limiter.Line = l.line().WithRefused(q.Rec.Id)
		}
	}
	return share
}

// canDeliver reports whether a member has a job that only the whole limiter can keep back.
func (l *limiter) canDeliver(q *queue) bool {
	l.s.sortGroups(q)
	return l.s.ownDeliverable(q) > 0
}

// deliverable returns how many of a member's own deliverable jobs the leader offers to long polls.
// Without a share, it is still 1 until the member waits in the line, so that a receive gets the ticket.
//
// A change of the share wakes nobody, unless it begins or ends a turn. A number that is too high
// costs an empty receive, and one that is too low delays the second long poll by one commit.
func (l *limiter) deliverable(q *queue, own int64) int64 {
	if own == 0 || queuestate.WaitsForTurn(l.line().TicketOf(q.Rec.Id)) {
		return 0
	}
	return min(own, max(1, int64(l.share(q))))
}

// countDelivery counts every run of a job, also one after a wait, because each can call the API.
func (l *limiter) countDelivery(q *queue, g *jobstate.Group) {
	l.s.touch(l.q)
	if !l.s.hasLevel(unreadFieldsLevel) {
		q.Rec.ServedMs = l.s.Now
	}
	l.q.Rec.Limiter.Line = l.line().Without(q.Rec.Id)
	l.s.countRate(l.q)
	l.s.countGroupRate(l.q, g)
}

// note lets the end of the command review the line. q is the limiter or a member.
func (l *limiter) note(q *queue) {
	if q.isNoted {
		return
	}
	if len(l.changed) == 0 {
		l.s.changedLimiters = append(l.s.changedLimiters, l)
	}
	q.isNoted, l.changed = true, append(l.changed, q)
}

// reviewLimiters runs after each command, when all jobs are in their lists again.
func (s *state) reviewLimiters() {
	for i := 0; i < len(s.changedLimiters); i++ { // a former member can touch its new limiter
		l := s.changedLimiters[i]
		l.reviewGroups()
		l.review()
		for _, q := range l.changed {
			q.isNoted = false
		}
		l.changed = l.changed[:0]
	}
	s.changedLimiters = s.changedLimiters[:0]
}

// review brings the line of the whole limiter up to date, and sets the timer for its next change.
// While that timer is late, the turns wait for it. So they never depend on which queues a command
// happens to touch.
func (l *limiter) review() {
	s, rec := l.s, l.q.Rec
	s.touch(l.q)
	if len(l.line()) == 0 {
		return
	}
	for _, q := range l.changed {
		if l.line().TicketOf(q.Rec.Id) != nil && !l.canDeliver(q) {
			rec.Limiter.Line = l.line().Without(q.Rec.Id)
		}
	}
	if due := rec.RateDueMs; due != 0 && due <= s.Now {
		return
	}
	l.line().Lapse(s.Now, func(*fsmpb.Ticket) int64 { return 0 })
	l.line().GiveTurns(s.Now, queuestate.RoomOfLimiter(rec, s.Now).Jobs, func(t *fsmpb.Ticket) {
		s.touch(s.byID[t.Member]) // publishes what it can deliver, and wakes its long polls
	})
	if due := queuestate.LineDue(rec, s.Now); due != 0 {
		s.schedule(l.q, store.DueRate, due)
	}
}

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
