package fsm

import (
	"maps"
	"slices"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// limiterSettings are the numbers and switches that have an effect in a limiter.
var limiterSettings = []string{
	"limiter", "max_leased", "max_leased_per_group", "max_per_second", "max_per_period", "max_per_period_per_group", "rate_period", "paused",
}

// IsLimiterSetting reports whether a number or a switch has an effect in a limiter.
func IsLimiterSetting(name string) bool { return slices.Contains(limiterSettings, name) }

func (q *queueRecord) isLimiter() bool { return q.rec.Settings.GetLimiter() != 0 }

// isMember reports whether a queue shares the limits of q.limiter.
func (q *queue) isMember() bool { return q.limiter != nil && q.limiter.q != q }

// asLimiter returns nil unless the queue is a limiter.
func (q *queue) asLimiter() *limiter {
	if q.isMember() {
		return nil
	}
	return q.limiter
}

// storesNothing returns an error for a topic or a limiter.
func storesNothing(q *fsmpb.Queue) *fsmpb.Error {
	switch {
	case q.Settings.GetTopic() != 0:
		return &fsmpb.Error{Code: CodeIsTopic, Queue: q.Name}
	case q.Settings.GetLimiter() != 0:
		return &fsmpb.Error{Code: CodeIsLimiter, Queue: q.Name}
	}
	return nil
}

// unfitForLimiter returns an error if these are the settings of a limiter, and one of them would have no effect.
func unfitForLimiter(s *fsmpb.QueueSettings) *fsmpb.Error {
	if s.GetLimiter() == 0 {
		return nil
	}
	if name := uselessSetting(s, IsLimiterSetting); name != "" {
		return &fsmpb.Error{Code: CodeLimiterSetting, Queue: name}
	}
	return nil
}

// checkLimitedBy checks whether a queue can join the limiter in its new settings. before is nil for a new queue.
func (s *state) checkLimitedBy(by *caller, before, next *fsmpb.QueueSettings) *fsmpb.Error {
	name := next.GetLimitedBy()
	if name == "" || name == before.GetLimitedBy() {
		return nil
	}
	q, err := s.queueFor(by, fsmpb.Verb_SEND, name)
	switch {
	case err.GetCode() == CodeQueueNotFound:
		return &fsmpb.Error{Code: CodeLimiterNotFound, Queue: name}
	case err != nil:
		return err
	case !q.isLimiter():
		return &fsmpb.Error{Code: CodeNotALimiter, Queue: name}
	case by.distrusts(q.rec):
		return &fsmpb.Error{Code: CodeRegisteredQueue, Queue: name}
	case next.DeleteWhenIdleS != 0:
		return &fsmpb.Error{Code: CodeTemporaryMember, Queue: name}
	case len(q.limiter.members) >= MaxLimiterMembers:
		return &fsmpb.Error{Code: CodeTooManyMembers, Count: uint64(len(q.limiter.members)), Limit: MaxLimiterMembers, Queue: name}
	}
	return nil
}

// adviseMissingGroup warns if a job has run without any limit of its limiter, because all of them are for groups.
func (s *state) adviseMissingGroup(q *queue, m *message) {
	if m.group != "" || !q.isMember() {
		return
	}
	l := q.limiter.q
	settings := l.rec.Settings
	limitsAll := settings.MaxPerSecond > 0 || settings.MaxPerPeriod > 0 || settings.MaxLeased > 0 && settings.MaxLeased < MaxLeasesPerQueue
	if l.limitsGroups() && !limitsAll {
		s.warn(WarnLimiterNeedsGroup, l.rec.Name)
	}
}

// loadMembers runs when all queues are loaded.
func (s *state) loadMembers() {
	for _, id := range slices.Sorted(maps.Keys(s.byID)) {
		if q := s.byID[id]; !q.isLimiter() {
			s.limiterNamed(q.rec.Settings.GetLimitedBy()).add(q)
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
	if q.isLimiter() || next == before {
		return
	}
	before.remove(q)
	next.add(q)
	if next == nil {
		return
	}
	next.countMember(q, 1)
	if q.rec.Leased > 0 {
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
	l.q.rec.Limiter.Line = l.line().without(q.rec.Id)
	l.membersChanged(-1)
	l.recheckGroups()
}

func (l *limiter) membersChanged(n int32) {
	l.s.needs.add(l.q.rec.Name, needOfMember, n)
	names := make([]string, len(l.members))
	for i, q := range l.members {
		names[i] = q.rec.Name
	}
	slices.Sort(names)
	l.q.published.members.Store(&names)
}

// rejectsDelete returns an error while a queue depends on the limiter. l can be nil.
func (l *limiter) rejectsDelete() *fsmpb.Error {
	switch {
	case l == nil:
	case len(l.members) > 0:
		return &fsmpb.Error{Code: CodeHasMembers, Count: uint64(len(l.members))}
	case l.q.rec.GroupRates.GetLines() > 0: // recheckGroups has not reached them yet
		return reject(CodeStillReleasing)
	}
	return nil
}
