package fsm

import (
	"slices"
	"time"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// A job that crashes its worker lets the leases of its neighbours expire, too, and all of them
// return together. So after two expired leases in a row, each of these jobs is offered alone, which
// finds the poison job. But a busy worker rarely runs a job in isolation, and killing the workers in
// two deploys causes the same expiries. So the isolation has a deadline, after which the job runs normally.

// The isolation of a job lasts for a time in this range. The hash spreads jobs that expired together.
const (
	shortestIsolation = time.Minute
	longestIsolation  = 10 * time.Minute
)

// isolatedUntil returns when the isolation of a delivered job ends, in ms. It returns 0 unless the
// attempt before this one has ended with an expired lease. Either the one before that has, too, or
// another crash would use the last try of a step.
func (s *state) isolatedUntil(q *queue, m *message) int64 {
	if m.attempts <= 1 || !m.counted {
		return 0
	}
	return m.endOfIsolation(s.earlierFailures(q, m), func() []*fsmpb.Try { return s.tries(q, m) })
}

// endOfIsolation is isolatedUntil for a job with these earlier failures and tries.
func (m *message) endOfIsolation(failures []*fsmpb.Failure, tries func() []*fsmpb.Try) int64 {
	n := len(failures)
	if m.attempts <= 1 || n == 0 || failures[n-1].Error != LeaseExpired {
		return 0
	}
	last, isSecond := failures[n-1], m.attempts > 2 && n > 1 && failures[n-2].Error == LeaseExpired
	hasOneTryLeft := func(t *fsmpb.Try) bool { return t.Count+1 == t.Attempts && t.Error == "" }
	if !isSecond && !slices.ContainsFunc(tries(), hasOneTryLeft) {
		return 0
	}
	spread := uint64((longestIsolation - shortestIsolation).Milliseconds())
	length := shortestIsolation.Milliseconds() + int64(hashOfAttempt(m.number, last.Delivery)%spread)
	return max(last.FailedMs, last.UntilMs) + length
}

// limitIsolation shortens the delay with which a busy worker requeues an isolated job, so that the job is
// ready at the end of its isolation. Both delays are in ms.
func (s *state) limitIsolation(q *queue, m *message, r *fsmpb.MessageReturn, delay int64) int64 {
	if !r.GetNotBegun() || delay == 0 || q.isLastAttempt(m) {
		return delay
	}
	if until := s.isolatedUntil(q, m); m.received < until {
		return min(delay, max(0, until-s.now))
	}
	return delay
}
