package fsm

import (
	"maps"
	"slices"

	"github.com/fastqueue/fastqueue/fsm/access"
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/jobstate"
	"github.com/fastqueue/fastqueue/fsm/internal/queuestate"
	"github.com/fastqueue/fastqueue/fsm/limits"
)

// isMember reports whether a queue shares the limits of q.limiter.
func (q *queue) isMember() bool { return q.limiter != nil && q.limiter.q != q }

// asLimiter returns nil unless the queue is a limiter.
func (q *queue) asLimiter() *limiter {
	if q.isMember() {
		return nil
	}
	return q.limiter
}

// checkLimitedBy checks whether a queue can join the limiter in its new settings. before is nil for a new queue.
func (s *state) checkLimitedBy(by *access.Caller, before, next *fsmpb.QueueSettings) *fsmpb.Error {
	name := next.GetLimitedBy()
	if name == "" || name == before.GetLimitedBy() {
		return nil
	}
	q, err := s.queueFor(by, fsmpb.Verb_SEND, name)
	switch {
	case err.GetCode() == errcode.QueueNotFound:
		return &fsmpb.Error{Code: errcode.LimiterNotFound, Queue: name}
	case err != nil:
		return err
	case !q.IsLimiter():
		return &fsmpb.Error{Code: errcode.NotALimiter, Queue: name}
	case by.Distrusts(q.Rec):
		return &fsmpb.Error{Code: errcode.RegisteredQueue, Queue: name}
	case next.DeleteWhenIdleS != 0:
		return &fsmpb.Error{Code: errcode.TemporaryMember, Queue: name}
	case len(q.limiter.members) >= limits.MaxLimiterMembers:
		return &fsmpb.Error{Code: errcode.TooManyMembers, Count: uint64(len(q.limiter.members)), Limit: limits.MaxLimiterMembers, Queue: name}
	}
	return nil
}

// adviseMissingGroup warns if a job has run without any limit of its limiter, because all of them are for groups.
func (s *state) adviseMissingGroup(q *queue, m *jobstate.Message) {
	if m.Group != "" || !q.isMember() {
		return
	}
	l := q.limiter.q
	settings := l.Rec.Settings
	limitsAll := settings.MaxPerSecond > 0 || settings.MaxPerPeriod > 0 || settings.MaxLeased > 0 && settings.MaxLeased < limits.MaxLeasesPerQueue
	if l.limitsGroups() && !limitsAll {
		s.warn(errcode.WarnLimiterNeedsGroup, l.Rec.Name)
	}
}

// loadMembers runs when all queues are loaded.
func (s *state) loadMembers() {
	for _, id := range slices.Sorted(maps.Keys(s.byID)) {
		if q := s.byID[id]; !q.IsLimiter() {
			s.limiterNamed(q.Rec.Settings.GetLimitedBy()).add(q)
		}
	}
}

// limiterNamed returns a limiter, or nil. An empty name means none, even if a queue has that name.
func (s *state) limiterNamed(name string) *limiter {
	if q := s.queues[name]; q != nil && name != "" {
		return q.asLimiter()
	}
	return nil
}

// setLimiter makes a queue a member of the limiter with this name, or of none if the name is empty.
// Its running jobs count for the new limiter immediately. Its full targets stay, because leaving and
// joining would otherwise pass any quota.
func (s *state) setLimiter(q *queue, name string) {
	before, next := q.limiter, s.limiterNamed(name)
	if q.IsLimiter() || next == before {
		return
	}
	before.remove(q)
	next.add(q)
	if next == nil {
		return
	}
	next.countMember(q, 1)
	if q.Rec.Leased > 0 {
		next.recheckGroups()
	}
}

// add does nothing if l is nil.
func (l *limiter) add(q *queue) {
	if l != nil {
		q.limiter, l.members = l, append(l.members, q)
		l.membersChanged(1)
	}
}

// remove does nothing if l is nil.
func (l *limiter) remove(q *queue) {
	if l == nil {
		return
	}
	l.countMember(q, -1)
	q.limiter, l.members = nil, slices.DeleteFunc(l.members, func(other *queue) bool { return other == q })
	l.q.Rec.Limiter.Line = l.line().Without(q.Rec.Id)
	l.membersChanged(-1)
	l.recheckGroups()
}

func (l *limiter) membersChanged(n int32) {
	l.s.needs.Add(l.q.Rec.Name, queuestate.NeedOfMember, n)
	names := make([]string, len(l.members))
	for i, q := range l.members {
		names[i] = q.Rec.Name
	}
	slices.Sort(names)
	l.q.published.Members.Store(&names)
}

// rejectsDelete returns an error while a queue depends on the limiter. l can be nil.
func (l *limiter) rejectsDelete() *fsmpb.Error {
	switch {
	case l == nil:
	case len(l.members) > 0:
		return &fsmpb.Error{Code: errcode.HasMembers, Count: uint64(len(l.members))}
	case l.q.Rec.GroupRates.GetLines() > 0: // recheckGroups has not reached them yet
		return errcode.Reject(errcode.StillReleasing)
	}
	return nil
}
