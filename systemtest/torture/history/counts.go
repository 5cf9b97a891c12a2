package history

import (
	"slices"
	"time"
)

// effectLimit is how long after a failed request the cluster may still lease or return messages for
// it.
const effectLimit = time.Minute

// checkReceiveCounts finds receive counts that do not grow, and gaps in them although no receive
// failed (I4). An attempt that was returned without an error does not count, nor does a pushed
// last attempt that was not confirmed.
func (c *check) checkReceiveCounts(m *message) {
	for _, life := range m.lives() {
		c.checkCounts(m, life)
	}
}

func (c *check) checkCounts(m *message, deliveries []*Delivery) {
	counted := slices.DeleteFunc(slices.Clone(deliveries), func(d *Delivery) bool { return d.Count == 0 })
	slices.SortStableFunc(counted, func(a, b *Delivery) int {
		if a.Count != b.Count {
			return a.Count - b.Count
		}
		return a.Of.Start.Compare(b.Of.Start)
	})
	before := 0          // number of earlier attempts that may count
	var holder *Delivery // the latest one that certainly counts
	for i, d := range counted {
		certain, possible := m.uncounted(d)
		if holder != nil && d.Count == holder.Count && !possible {
			c.violation(Count, m, "was received twice with receive count %d", d.Count)
		}
		if i > 0 && d.Of.End.Before(counted[i-1].Of.Start) {
			c.violation(Count, m, "was received with receive count %d before %d", d.Count, counted[i-1].Count)
		}
		if d.Count > before+1 && !c.mayHaveMissed(m, c.since(m, counted, i), d.Of.End) {
			c.violation(Count, m, "was received with receive count %d after %d attempts, although no receive failed", d.Count, before)
		}
		if !possible {
			holder = d
		}
		if certain {
			before = max(before, d.Count-1)
		} else {
			before = d.Count
		}
	}
}

// since returns the earliest time at which deliveries between counted[i-1] and counted[i] can have
// started.
func (c *check) since(m *message, counted []*Delivery, i int) time.Time {
	if i > 0 {
		return counted[i-1].Of.Start
	}
	if s := c.h.sends[m.body]; s != nil {
		return s.Start
	}
	return time.Time{}
}

// shortestLease is a lower limit for the visibility timeouts of all receives.
const shortestLease = time.Second

// mayHaveMissed reports whether a fault or a failed or slow receive can explain an attempt that no client
// saw. It only counts after its lease has expired.
func (c *check) mayHaveMissed(m *message, from, to time.Time) bool {
	if to.Sub(from) < minDuration(shortestLease) {
		return false
	}
	s := c.h.sends[m.body]
	unseen := func(queue string) bool { return c.failures[queue].any(from, to) || c.mayHaveLapsed(queue, from, to) }
	return c.faults.any(from, to) || s != nil && unseen(s.Queue) ||
		slices.ContainsFunc(m.deliveries, func(d *Delivery) bool { return unseen(d.Of.Queue) })
}

// spans are times in which something failed.
type spans []Span

// merged sorts spans and joins those whose effects may overlap.
func merged(s spans) (m spans) {
	slices.SortFunc(s, func(a, b Span) int { return a.Start.Compare(b.Start) })
	for _, span := range s {
		if last := len(m) - 1; last >= 0 && !span.Start.After(m[last].End.Add(effectLimit)) {
			if span.End.After(m[last].End) {
				m[last].End = span.End
			}
			continue
		}
		m = append(m, span)
	}
	return m
}

// any reports whether one of the spans may have had an effect between two times.
func (s spans) any(from, to time.Time) bool {
	i, _ := slices.BinarySearchFunc(s, from, func(span Span, from time.Time) int { return span.End.Add(effectLimit).Compare(from) })
	return i < len(s) && !s[i].Start.After(to)
}
