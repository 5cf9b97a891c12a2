package queuestate

import (
	"slices"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// With a shared counter alone, the member with the fastest workers would take every free slot. So a
// member whose receive is refused gets a ticket, and the free room belongs to the oldest tickets. For
// example, with room for 5 jobs and 3 tickets, the members can take 2, 2 and 1 jobs. A member without
// a ticket stands at the end. A delivery uses up the ticket.
//
// A ticket with a share has its turn. Its worker may be dead, so the turn lapses after FirstTurnMS.
// The ticket is then absent: others can take its share, but it keeps its place. If the member is
// refused again, its worker was only busy, and its next turn lasts longer.

const (
	FirstTurnMS = 1_000
	LaterTurnMS = 60_000
)

// Line has the tickets for a whole limiter or for one group name in it, oldest first.
type Line []*fsmpb.Ticket

// WaitsForTurn is false for nil.
func WaitsForTurn(t *fsmpb.Ticket) bool { return t != nil && !t.Absent && t.UntilMs == 0 }

// TicketOf returns the ticket of a member, or nil.
func (l Line) TicketOf(member uint64) *fsmpb.Ticket {
	for _, t := range l {
		if t.Member == member {
			return t
		}
	}
	return nil
}

// Without removes the ticket of a member. It changes l.
func (l Line) Without(member uint64) Line {
	return slices.DeleteFunc(l, func(t *fsmpb.Ticket) bool { return t.Member == member })
}

// WithRefused returns the line after a refused receive of a member.
func (l Line) WithRefused(member uint64) Line {
	if t := l.TicketOf(member); t != nil {
		t.Absent, t.UntilMs = false, 0
		return l
	}
	return append(l, &fsmpb.Ticket{Member: member})
}

// Share returns how many jobs a member can take of the free room.
func (l Line) Share(member, free uint64) uint64 {
	var ahead, others uint64
	isAhead := true
	for _, t := range l {
		if t.Member == member {
			isAhead = false
		} else if !t.Absent {
			others++
			if isAhead {
				ahead++
			}
		}
	}
	share := free / (others + 1)
	if ahead < free%(others+1) {
		share++
	}
	return share
}

// Lapse makes the tickets absent whose turns have ended. If extraMS is above 0 for a ticket,
// its turn goes on for that long instead. It reports whether it has changed a ticket.
func (l Line) Lapse(now int64, extraMS func(*fsmpb.Ticket) int64) (changed bool) {
	for _, t := range l {
		if t.UntilMs == 0 || t.UntilMs > now {
			continue
		}
		if extra := extraMS(t); extra > 0 {
			t.UntilMs = now + extra
		} else {
			t.Absent, t.Missed, t.UntilMs = true, true, 0
		}
		changed = true
	}
	return changed
}

// GiveTurns gives a turn to each ticket with a share, and lets the others wait. It calls
// onChange for each ticket that it has changed.
func (l Line) GiveTurns(now int64, free uint64, onChange func(*fsmpb.Ticket)) {
	var ahead uint64
	for _, t := range l {
		if t.Absent {
			continue
		}
		hasShare := ahead < free
		ahead++
		switch {
		case hasShare && t.UntilMs == 0:
			t.UntilMs = now + turnMS(t)
		case !hasShare && t.UntilMs != 0:
			t.UntilMs = 0
		default:
			continue
		}
		onChange(t)
	}
}

func turnMS(t *fsmpb.Ticket) int64 {
	if t.Missed {
		return LaterTurnMS
	}
	return FirstTurnMS
}

// due returns when time alone can change the line next, or 0. A rate has more room at moreAt, unless that is 0.
func (l Line) due(now, moreAt int64) (due int64) {
	for _, t := range l {
		if WaitsForTurn(t) {
			due = Earliest(due, moreAt)
		} else if t.UntilMs > now {
			due = Earliest(due, t.UntilMs)
		}
	}
	return due
}

// Earliest returns the earlier of two times, where 0 means never.
func Earliest(a, b int64) int64 {
	if a == 0 || b == 0 {
		return max(a, b)
	}
	return min(a, b)
}
