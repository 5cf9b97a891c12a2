package fsm

import (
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
// two attempts before this one have ended with an expired lease.
func (s *state) isolatedUntil(q *queue, m *message) int64 {
	if m.attempts <= 2 || !s.isolatesEarly(q, m) {
		return 0
	}
	failures := s.earlierFailures(q, m)
	if len(failures) < 2 {
		return 0
	}
	earlier, last := failures[len(failures)-2], failures[len(failures)-1]
	if earlier.Error != LeaseExpired || last.Error != LeaseExpired {
		return 0
	}
	spread := uint64((longestIsolation - shortestIsolation).Milliseconds())
	length := shortestIsolation.Milliseconds() + int64(hashOfAttempt(m.number, last.Delivery)%spread)
	return max(last.FailedMs, last.UntilMs) + length
}

// limitIsolation shortens the delay with which a busy worker requeues an isolated job, so that the job is
// ready at the end of its isolation. Both delays are in ms.
func (s *state) limitIsolation(q *queue, m *message, r *fsmpb.MessageReturn, delay int64) int64 {
	if !r.GetNotBegun() || delay == 0 || isLastAttempt(q, m) {
		return delay
	}
	if until := s.isolatedUntil(q, m); m.received < until {
		return min(delay, max(0, until-s.now))
	}
	return delay
}
