package fsm

import (
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/jobstate"
)

// A job that crashes its worker lets the leases of its neighbours expire, too, and all of them
// return together. So after two expired leases in a row, each of these jobs is offered alone, which
// finds the poison job. But a busy worker rarely runs a job in isolation, and killing the workers in
// two deploys causes the same expiries. So the isolation has a deadline, after which the job runs normally.

// isolatedUntil returns when the isolation of a delivered job ends, in ms. It returns 0 unless the
// attempt before this one has ended with an expired lease. Either the one before that has, too, or
// another crash would use the last try of a step.
func (s *state) isolatedUntil(q *queue, m *jobstate.Message) int64 {
	if m.Attempts <= 1 || !m.Counted {
		return 0
	}
	return m.EndOfIsolation(s.earlierFailures(q, m), func() []*fsmpb.Try { return s.tries(q, m) })
}

// limitIsolation shortens the delay with which a busy worker requeues an isolated job, so that the job is
// ready at the end of its isolation. Both delays are in ms.
func (s *state) limitIsolation(q *queue, m *jobstate.Message, r *fsmpb.MessageReturn, delay int64) int64 {
	if !r.GetNotBegun() || delay == 0 || q.IsLastAttempt(m) {
		return delay
	}
	if until := s.isolatedUntil(q, m); m.Received < until {
		return min(delay, max(0, until-s.Now))
	}
	return delay
}
