package fsm

import (
	"fmt"
	"slices"

	"pgregory.net/rapid"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/jobstate"
)

const (
	ticketOfMember = "ticket %d of %d/%d: member %d, turn until %d, absent %v, missed %v"
	limitsOfMember = "limits of %d: %d waiting groups, full targets %d with %d jobs, stuck %v, %d turns left, claim %d"
	waitingGroup   = "group %d/%d waits"
)

// limiterLines formats tickets, waiting groups and full targets as storedState does.
func (q *modelQueue) limiterLines() []string {
	targets := slices.Sorted(slices.Values(q.fullTargets))
	lines := []string{fmt.Sprintf(limitsOfMember, q.id, len(q.waits), targets, q.watch.GetJobs(), q.watch.GetStuck(), q.turnsLeft, jobstate.HashOfGroup(q.claim))}
	for group := range q.waits {
		lines = append(lines, fmt.Sprintf(waitingGroup, q.id, jobstate.HashOfGroup(group)))
	}
	for _, group := range append(sortedKeys(q.groupRates), wholeLimiter) {
		for i, t := range q.line(group) {
			lines = append(lines, fmt.Sprintf(ticketOfMember, i, q.id, jobstate.HashOfGroup(group), t.member.id, t.turnEndMS, t.absent, t.lapses > 0))
		}
	}
	return lines
}

func (s *stored) addTickets(limiter, hash uint64, tickets []*fsmpb.Ticket) {
	for i, t := range tickets {
		s.note(ticketOfMember, i, limiter, hash, t.Member, t.UntilMs, t.Absent, t.Missed)
	}
}

// wantLimiters compares what queries say about limiters, their members and the jobs of those.
func (m *model) wantLimiters(t *rapid.T, f *FSM) {
	v := f.View()
	defer v.Close()
	for name, q := range m.queues {
		l, got := m.limiterOf(q), v.Queue(name).Limiter
		if q.isLimiter() {
			l = q
		}
		if (got == nil) != (l == nil) {
			t.Fatalf("%s shows the limiter {%v}, and has the settings {%v}", name, got, q.settings)
		}
		if l == nil {
			continue
		}
		var leased, ready uint64
		for _, member := range m.membersOf(l) {
			leased, ready = leased+member.count("leased"), ready+member.count("ready")
		}
		if got.Leased != leased || got.Ready != ready {
			t.Fatalf("%s shows the limiter {%v}, the model has %d leased and %d ready jobs", name, got, leased, ready)
		}
		if _, limit := m.freeRoom(l, wholeLimiter); l == q && got.Limit != limit {
			t.Fatalf("%s has reached the limit %q, in the model %q", name, got.Limit, limit)
		}
		if l != q {
			m.wantLimiterReasons(t, f, q)
		}
	}
}

// wantLimiterReasons checks that the jobs of a member name a limiter or a full target exactly if that holds them back.
func (m *model) wantLimiterReasons(t *rapid.T, f *FSM, q *modelQueue) {
	reasons, _ := explainAll(f, m.nameOf(q))
	for number, why := range reasons {
		limits, isRight := m.limitsFor(q, q.find(number)), true
		switch why.Blocker {
		case "":
			isRight = len(limits) == 0 && !q.waitsForTargets()
		case errcode.BlockedByLimiter:
			isRight = slices.Contains(limits, why.Limit) && !q.waitsForTargets()
		case errcode.BlockedByFullTarget:
			isRight = q.waitsForTargets()
		}
		if !isRight {
			t.Fatalf("job %d waits for %q (%q), the model has the limits %q and the full targets %d", number, why.Blocker, why.Limit, limits, q.fullTargets)
		}
	}
}

// limitsFor returns the names of all limits of its limiter that hold back a job.
func (m *model) limitsFor(q *modelQueue, x *modelMessage) (limits []string) {
	l := m.limiterOf(q)
	for _, group := range []string{wholeLimiter, x.group} {
		if _, limit := m.freeRoom(l, group); limit != "" {
			limits = append(limits, limit)
		} else if m.share(l, group, q) == 0 || q.waits[group] {
			limits = append(limits, errcode.BlockedByTurn)
		}
	}
	return limits
}
