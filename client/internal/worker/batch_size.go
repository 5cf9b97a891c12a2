package worker

import (
	"math/bits"
	"time"
)

const (
	successesToDouble = 4
	snoozesToHalve    = 5
)

// batchSizes adapts the size of a worker's batches to their outcomes.
//
// Each retry quarters a job's batch, so that a poison job ends up alone. But after an outage, the
// whole backlog would run in batches of one. So retry batches double while they succeed: from 1,
// they are back at 100 after 28 calls. And an API that limits tokens can reject every full batch,
// so the largest size halves while batches are only snoozed. A snooze counts only after the delay
// of the last one, because an API that limits requests rejects a whole backlog in each window.
type batchSizes struct {
	full                int // the size without any change
	doublings, halvings int

	// How many batches in a row have had each outcome, since it last changed the size.
	retrySuccesses, successes, snoozes int

	snoozedUntil time.Time // when the delay of the last counted snooze ends
}

// batchOutcome says what has become of the jobs of a batch.
type batchOutcome struct {
	isRetry               bool
	done, snoozed, failed int
	ended                 time.Time     // when the batch ended, by the node's clock, which tests can advance
	delay                 time.Duration // the longest delay that a job has asked for
}

// of returns the size for a job that has failed a number of attempts.
func (s *batchSizes) of(retries int) int {
	size := max(s.full>>(2*retries), 1)
	return min(size<<s.doublings, s.full>>s.halvings)
}

// note takes the outcome of a batch. One job that is done makes it a success, because the handler
// can then tell good jobs from bad ones.
func (s *batchSizes) note(o batchOutcome) {
	most := bits.Len(uint(s.full))
	switch {
	case o.done > 0:
		s.snoozes, s.snoozedUntil = 0, time.Time{}
		if o.isRetry && countTo(successesToDouble, &s.retrySuccesses) {
			s.doublings = min(s.doublings+1, most)
		}
		if countTo(successesToDouble, &s.successes) {
			s.halvings = max(s.halvings-1, 0)
		}
	case o.failed > 0:
		s.doublings, s.retrySuccesses, s.successes, s.snoozes = 0, 0, 0, 0
	case o.snoozed > 0 && !o.ended.Before(s.snoozedUntil):
		s.successes, s.snoozedUntil = 0, o.ended.Add(o.delay)
		if countTo(snoozesToHalve, &s.snoozes) {
			s.halvings = min(s.halvings+1, most-1)
		}
	}
}

// countTo raises a counter, and reports whether it has reached the limit and begins again.
func countTo(limit int, counter *int) bool {
	*counter = (*counter + 1) % limit
	return *counter == 0
}
