package history

import (
	"slices"
	"time"
)

// Schedule is a schedule whose planned times are the multiples of an interval. Nobody receives its messages.
type Schedule struct {
	Name    string
	Every   time.Duration
	Created Span
	Sent    []time.Time // its messages, by the cluster's clock
	Next    time.Time   // the next planned time in the list of schedules
	Listed  time.Time   // when the list was read
}

// AddSchedule records a schedule and all its messages.
func (h *History) AddSchedule(s *Schedule) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.schedules = append(h.schedules, s)
}

// lateEntry is how much the time of a log entry can differ from the time at which the leader planned it.
const lateEntry = time.Second

// checkSchedules finds planned times with more than one message, and planned times without a message
// although no fault was near (I19).
func (c *check) checkSchedules() {
	for _, s := range c.h.schedules {
		slices.SortFunc(s.Sent, time.Time.Compare)
		last, before := s.Created.Start.Truncate(s.Every), s.Created.End // last is the latest planned time that has its message
		for _, sent := range s.Sent {
			planned := sent.Add(-lateEntry).Truncate(s.Every)
			if !planned.After(last) {
				planned = sent.Truncate(s.Every)
			}
			if !planned.After(last) {
				c.add(Planned, "%s sent a message at %s, but had sent the one for %s before", s.Name, sent.UTC().Format(time.RFC3339Nano), last.UTC().Format(time.RFC3339))
			}
			if gap := sent.Sub(before); gap > s.Every+2*lateEntry && !c.faults.any(before, sent) {
				c.add(Planned, "%s sent no message for %s from %s on, although there was no fault", s.Name, gap, before.UTC().Format(time.RFC3339))
			}
			last, before = planned, sent
		}
		if late := s.Listed.Sub(s.Next); late > clockLag {
			c.add(Planned, "%s is %s late for the message planned at %s", s.Name, late, s.Next.UTC().Format(time.RFC3339))
		}
	}
}
