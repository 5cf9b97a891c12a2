package worker

import (
	"sync"
	"time"
)

// streak notices that all jobs of --post fail, as with a wrong secret, a missing route or a lost database.
type streak struct {
	mu       sync.Mutex
	jobs     int                  // that have failed for the first time since the last success
	began    time.Time            // with the first of them
	since    time.Time            // when they became smallestBacklog; zero: they are fewer
	failedAt map[string]time.Time // when the streak of its first failure began, by message ID
}

// succeeded ends the streak, unless the request is older.
func (s *streak) succeeded(began time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !began.Before(s.began) {
		s.jobs, s.since = 0, time.Time{}
	}
}

// failed records a failure, and returns since when all jobs fail. That is zero if they do not, or if another job has succeeded since
// the first failure of this one.
func (s *streak) failed(id string, now time.Time) (since time.Time, isNew bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if first, ok := s.failedAt[id]; ok {
		if first.Before(s.began) {
			return time.Time{}, false
		}
		return s.since, false
	}
	if s.failedAt == nil || len(s.failedAt) >= maxSuspects {
		s.failedAt = map[string]time.Time{}
	}
	switch s.jobs++; s.jobs {
	case 1:
		s.began = now
	case smallestBacklog:
		s.since = now
	}
	s.failedAt[id] = s.began
	return s.since, true
}
