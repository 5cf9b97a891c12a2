package history

import (
	"slices"
	"time"

	"github.com/fastqueue/fastqueue/client"
)

// Return says how a Change returned a message to its queue.
type Return struct {
	Failed bool   // the attempt failed, so it counts
	Dead   bool   // the worker wanted no further attempts
	To     string // queue to which the worker moved the message; empty: none
	State  client.State
}

// Restart is the return of a dead message by its ID, which gives it all its attempts again. It can
// also end a lease, because another restart may have come first.
type Restart struct {
	Span
	Queue, MessageID string
	Attempts         int // before the restart
	Outcome          Outcome
	ByTask           bool // the message was in any state, and the task may have skipped it
}

// uncounted reports whether the attempt of a delivery was returned without an error or never confirmed,
// or may have been.
func (m *message) uncounted(d *Delivery) (certain, possible bool) {
	certain, possible = m.unconfirmed(d)
	for _, ch := range m.changes[d] {
		if r := ch.Return; r != nil && !r.Failed && ch.Outcome != Rejected {
			possible = true
			certain = certain || ch.Outcome == OK && (r.Dead || r.State != client.Dead)
		}
	}
	return certain, possible
}

// checkDeaths finds messages that died before their last attempt failed, and messages that got
// further attempts (I12).
func (c *check) checkDeaths(m *message) {
	gaveUp := func(before time.Time) bool {
		for _, changes := range m.changes {
			if slices.ContainsFunc(changes, func(ch *Change) bool {
				return ch.Return != nil && ch.Return.Dead && ch.Outcome != Rejected && ch.Start.Before(before)
			}) {
				return true
			}
		}
		return false
	}
	for _, r := range m.restarts {
		if !r.ByTask && !c.exhausted(r.Queue, r.Attempts) && !gaveUp(r.Start) {
			c.violation(Death, m, "was dead after %d attempts, although no worker gave up", r.Attempts)
		}
	}
	for d, changes := range m.changes {
		for _, ch := range changes {
			r, exhausted := ch.Return, c.exhausted(d.Of.Queue, d.Count)
			switch {
			case r == nil || ch.Outcome != OK:
			case r.To != "" || c.h.queues[d.Of.Queue].DeadLetters != "":
				if r.State == client.Dead {
					c.violation(Death, m, "is dead in %s instead of %s", d.Of.Queue, c.destination(d, r))
				}
			case r.State == client.Dead && !r.Dead && !exhausted:
				c.violation(Death, m, "died after %d attempts, although no worker gave up", d.Count)
			case r.State != client.Dead && (r.Dead || r.Failed && exhausted):
				c.violation(Death, m, "is not dead after %d attempts", d.Count)
			}
		}
	}
}

// exhausted reports whether a message is dead if it fails after this many attempts.
func (c *check) exhausted(queue string, attempts int) bool {
	limit := c.h.queues[queue].MaxAttempts
	return limit > 0 && attempts >= limit
}

// lives divides the deliveries of a message at its restarts. It returns nil if their order is not
// certain.
func (m *message) lives() [][]*Delivery {
	lives := make([][]*Delivery, len(m.restarts)+1)
	for _, d := range m.deliveries {
		n := 0
		for _, r := range m.restarts {
			switch {
			case r.Outcome == OK && r.End.Before(d.Of.Start):
				n++
			case r.Start.Before(d.Of.End):
				return nil
			}
		}
		lives[n] = append(lives[n], d)
	}
	return lives
}

// mayHaveRestarted reports whether a restart may have been applied between two times.
func (m *message) mayHaveRestarted(from, to time.Time) bool {
	return slices.ContainsFunc(m.restarts, func(r *Restart) bool {
		return r.Start.Before(to) && (r.Outcome == Unknown || r.End.After(from))
	})
}
