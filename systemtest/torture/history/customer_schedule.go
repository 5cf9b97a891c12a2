package history

import (
	"maps"
	"slices"
	"time"
)

// CustomerSchedules are the schedules of one queue, which all have the same planned times.
type CustomerSchedules struct {
	Queue     string
	Customers []string
	From      time.Time     // the first planned time that all of them have
	Stopped   time.Time     // the end of the load, after which the queue has room
	Runs      []CustomerRun // all jobs of the queue, from oldest to newest
	Filled    int           // how often the queue was found full
	Replaced  int           // how often a schedule was replaced by one with the same times
}

// CustomerRun is a job that a customer's schedule has sent.
type CustomerRun struct {
	Customer string
	Planned  time.Time
}

// CustomerScheduleCases counts the situations for I48.
type CustomerScheduleCases struct{ Runs, Filled, Replaced int }

func (c CustomerScheduleCases) counts() []caseCount {
	return []caseCount{
		{"runs of customer schedules (I48)", c.Runs},
		{"queues that customer schedules filled (I48)", c.Filled},
		{"replaced customer schedules (I48)", c.Replaced},
	}
}

// AddCustomerSchedules records the schedules of a queue with all their jobs.
func (h *History) AddCustomerSchedules(s *CustomerSchedules) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.customerSchedules = append(h.customerSchedules, s)
}

// due returns the time for which, or for a later one, each customer must have a job at the end.
func (s *CustomerSchedules) due() time.Time {
	if recent := s.Stopped.Add(-clockLag).Truncate(time.Minute); recent.After(s.From) {
		return recent
	}
	return s.From
}

// Waiting returns the customers who have not caught up yet.
func (s *CustomerSchedules) Waiting() []string {
	latest := s.noRuns()
	for _, run := range s.Runs {
		latest[run.Customer] = run.Planned
	}
	return behind(latest, s.due())
}

// noRuns returns the zero time for each customer.
func (s *CustomerSchedules) noRuns() map[string]time.Time {
	latest := map[string]time.Time{}
	for _, customer := range s.Customers {
		latest[customer] = time.Time{}
	}
	return latest
}

// behind returns the customers whose latest planned time is before another time.
func behind(latest map[string]time.Time, planned time.Time) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(latest)), func(customer string) bool {
		return !latest[customer].Before(planned)
	})
}

// checkCustomerSchedules finds planned times with two jobs, and customers who starve (I48).
//
// The earliest planned time of a queue goes first. So a customer who has the job for 09:00 gets no
// further job until all others have one for 09:00 or later, however long the queue is full.
func (c *check) checkCustomerSchedules() {
	for _, s := range c.h.customerSchedules {
		latest := s.noRuns()
		for _, run := range s.Runs {
			previous := latest[run.Customer]
			switch passed := behind(latest, previous); {
			case !run.Planned.After(previous):
				c.add(CustomerTwice, "%s in %s has a job for %s after one for %s", run.Customer, s.Queue, run.Planned, previous)
			case len(passed) > 0 && !previous.Before(s.From):
				c.add(CustomerStarved, "%s in %s has a job for %s, while %v had none for %s", run.Customer, s.Queue, run.Planned, passed, previous)
			}
			latest[run.Customer] = run.Planned
		}
		if waiting := s.Waiting(); len(waiting) > 0 {
			c.add(CustomerStarved, "%v in %s have no job for %s at the end", waiting, s.Queue, s.due())
		}
		c.cases.Customers.Runs += len(s.Runs)
		c.cases.Customers.Filled += s.Filled
		c.cases.Customers.Replaced += s.Replaced
	}
}
