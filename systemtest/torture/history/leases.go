package history

import (
	"slices"
	"time"

	"github.com/fastqueue/fastqueue/client"
)

// checkLeases finds overlapping leases of one message, and messages that were received before their
// delay was over (I3).
func (c *check) checkLeases(m *message) {
	for i, a := range m.deliveries {
		for _, b := range m.deliveries[i+1:] {
			if !c.canFollow(m, a, b) && !c.canFollow(m, b, a) {
				c.violation(DoubleLease, m, "was received twice within %s, although the lease was %s", longestGap(a, b).Round(time.Millisecond), min(a.Lease, b.Lease))
			}
		}
	}
	s := c.h.sends[m.body]
	if s == nil || s.Delay == 0 {
		return
	}
	for _, d := range m.deliveries {
		if took := d.Of.End.Sub(s.Start); took < minDuration(s.Delay) {
			c.violation(DoubleLease, m, "was received %s after it was sent with a delay of %s", took.Round(time.Millisecond), s.Delay)
		}
	}
}

// canFollow reports whether b can have started after the lease of a expired.
func (c *check) canFollow(m *message, a, b *Delivery) bool {
	if m.mayHaveRestarted(a.Of.Start, b.Of.End) {
		return true
	}
	return !b.Of.End.Before(earliestExpiry(a, m.changesBefore(a, b.Of.End)))
}

// changesBefore returns the changes of a lease that may have been applied before a time.
func (m *message) changesBefore(d *Delivery, t time.Time) (before []*Change) {
	for _, ch := range m.changes[d] {
		if ch.Start.Before(t) {
			before = append(before, ch)
		}
	}
	return before
}

// leasedUntil returns the earliest time at which a message can have stopped to be leased. It ignores
// changes after the time before.
func (m *message) leasedUntil(d *Delivery, before time.Time) time.Time {
	end := earliestExpiry(d, m.changesBefore(d, before))
	for _, ch := range m.changes[d] {
		if ch.Return != nil && ch.Outcome != Rejected {
			end = earlier(end, ch.Start)
		}
	}
	for _, del := range m.deletes {
		if del.Outcome != Rejected {
			end = earlier(end, del.Start)
		}
	}
	if m.mayHaveRestarted(d.Of.Start, end) {
		return d.Of.Start
	}
	return end
}

// forever is longer than any test. Nobody receives a dead message before a restart.
const forever = 1000 * time.Hour

// earliestExpiry returns the earliest time at which a lease can have expired. Successful changes
// replace the lease. Changes that overlap or have an unknown outcome count only if they shorten it.
func earliestExpiry(d *Delivery, changes []*Change) time.Time {
	end := d.Of.Start.Add(minDuration(d.Lease))
	ordered := slices.SortedFunc(slices.Values(changes), func(a, b *Change) int { return a.Start.Compare(b.Start) })
	for i, ch := range ordered {
		if ch.Outcome == Rejected {
			continue
		}
		if ch.Outcome == OK && ch.Return != nil && ch.Return.State == client.Dead {
			return ch.Start.Add(forever)
		}
		changed := ch.Start.Add(minDuration(ch.Lease))
		overlaps := i > 0 && !ch.Start.After(ordered[i-1].End) || i+1 < len(ordered) && !ordered[i+1].Start.After(ch.End)
		if ch.Outcome == OK && !overlaps {
			end = changed
		} else {
			end = earlier(end, changed)
		}
	}
	// A request with unknown outcome may be applied after all others.
	for _, ch := range ordered {
		if ch.Outcome == Unknown {
			end = earlier(end, ch.Start.Add(minDuration(ch.Lease)))
		}
	}
	return end
}

func earlier(a, b time.Time) time.Time {
	if a.Before(b) {
		return a
	}
	return b
}

// longestGap returns the longest possible time between the starts of two leases.
func longestGap(a, b *Delivery) time.Duration {
	return max(b.Of.End.Sub(a.Of.Start), a.Of.End.Sub(b.Of.Start))
}

// minDuration returns the shortest real duration of a lease. The cluster's clock may run up to 10 %
// fast, and a new leader's clock may start slightly ahead.
func minDuration(lease time.Duration) time.Duration { return max(0, lease*9/10-100*time.Millisecond) }
