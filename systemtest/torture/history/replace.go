package history

import (
	"slices"
	"time"
)

// checkReplacements checks that the newest payload of each key runs, runs last and runs alone (I26). The sends of a
// key are its versions.
func (c *check) checkReplacements() {
	byKey := map[jobName][]*Send{}
	for _, s := range c.h.sends {
		if c.h.queues[s.Queue].Replaced && s.Outcome != Rejected {
			name := jobName{s.Queue, s.Job}
			byKey[name] = append(byKey[name], s)
		}
	}
	for _, versions := range byKey {
		slices.SortFunc(versions, func(a, b *Send) int { return a.Start.Compare(b.Start) })
		c.checkNewestFinished(versions)
		for i, s := range versions {
			c.checkReplaced(s, versions[i+1:])
			for _, later := range versions[i+1:] {
				c.checkApart(c.sent(s), c.sent(later))
			}
		}
	}
}

// precedes reports whether s was certainly applied before another send. With an unknown outcome, it may come last.
func (s *Send) precedes(other *Send) bool { return s.Outcome == OK && s.End.Before(other.Start) }

// checkNewestFinished finds a confirmed version after which no worker has finished it or a newer one.
func (c *check) checkNewestFinished(versions []*Send) {
	finished := slices.DeleteFunc(slices.Clone(versions), func(s *Send) bool {
		return !slices.ContainsFunc(c.sent(s).deletes, func(d *Delete) bool { return d.Outcome != Rejected })
	})
	for _, s := range slices.Backward(versions) {
		if s.Outcome == OK && !slices.ContainsFunc(finished, func(f *Send) bool { return !f.precedes(s) }) {
			c.violation(NewestLost, c.sent(s), "was confirmed, but no worker has finished it or a newer job")
			return
		}
	}
}

// checkReplaced finds a receive of a version that began when a newer one existed.
func (c *check) checkReplaced(s *Send, later []*Send) {
	m, duringLease := c.sent(s), false
	for _, newer := range later {
		since, ok := c.storedBy(newer)
		if !ok || !s.precedes(newer) {
			continue
		}
		for _, d := range m.deliveries {
			if d.Of.Start.After(since) {
				c.violation(ReplacedRan, m, "was received %s after a send %s had replaced it", d.Of.Span, newer.Span)
				return
			}
			duringLease = duringLease || d.Of.End.Before(newer.Start) && m.leasedUntil(d, since).After(since)
		}
	}
	if duringLease {
		c.cases.Replaced++
	}
}

// storedBy returns the earliest time at which a client knew that a message was stored.
func (c *check) storedBy(s *Send) (at time.Time, ok bool) {
	at, ok = s.End, s.stored()
	for _, d := range c.sent(s).deliveries {
		if !ok || d.Of.End.Before(at) {
			at, ok = d.Of.End, true
		}
	}
	return at, ok
}

// checkApart finds leases of two versions of which neither can have ended before the other began.
func (c *check) checkApart(m, other *message) {
	for _, a := range m.deliveries {
		for _, b := range other.deliveries {
			if m.leasedUntil(a, b.Of.End).After(b.Of.End) && other.leasedUntil(b, a.Of.End).After(a.Of.End) {
				c.violation(RanBeside, m, "and %s with the same key were leased at once%s\n  and", other.id, c.describe(other))
				return
			}
		}
	}
}
