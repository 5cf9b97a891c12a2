package history

import (
	"slices"
	"time"
)

// checkGroupRates checks the queues that have a rate for each group (I27).
func (c *check) checkGroupRates() {
	limits := map[string]*Limits{} // the rate of such a queue never changes
	for _, l := range c.h.limits {
		if l.PerGroup > 0 {
			limits[l.Queue] = l
		}
	}
	receives, groups := map[string][]*Receive{}, map[groupName][]*Delivery{}
	for _, r := range c.h.receives {
		if l := limits[r.Queue]; l != nil && l.contains(r) {
			receives[r.Queue] = append(receives[r.Queue], r)
			for _, d := range r.Deliveries {
				name := groupName{r.Queue, c.sendOf(d.Body).Group}
				groups[name] = append(groups[name], d)
			}
		}
	}
	for name, deliveries := range groups {
		if name.group != "" {
			c.checkGroupRate(limits[name.queue], name.group, deliveries)
		}
	}
	c.checkHeldUp(receives)
}

// checkGroupRate finds a period with too many deliveries of a group. First attempts have an exact time by the cluster's
// clock. For the others, only the spans of their requests are known.
func (c *check) checkGroupRate(l *Limits, group string, deliveries []*Delivery) {
	var exact, requests []Span
	for _, d := range deliveries {
		requests = append(requests, d.Of.Span)
		if d.Count == 1 && !d.First.IsZero() {
			exact = append(exact, Span{d.First, d.First})
		}
	}
	const text = "the group %s of %s could have %d deliveries in %s, but had %d from %s by the clock of the %s"
	if n, during := mostWithin(exact, l.Period); n > l.PerGroup {
		c.add(GroupRate, text, group, l.Queue, l.PerGroup, l.Period, n, during, "cluster")
	} else if n, during := mostWithin(requests, minDuration(l.Period)); n > l.PerGroup {
		c.add(GroupRate, text, group, l.Queue, l.PerGroup, l.Period, n, during, "clients")
	} else if n == l.PerGroup {
		c.cases.AtRate++
	}
}

// mostWithin returns the largest number of spans that fit into less than a period, and the time that they cover.
func mostWithin(all []Span, period time.Duration) (most int, during Span) {
	for _, first := range all {
		n, covered := 0, Span{first.Start, first.Start}
		for _, s := range all {
			if !s.Start.Before(first.Start) && s.End.Sub(first.Start) < period {
				if n++; s.End.After(covered.End) {
					covered.End = s.End
				}
			}
		}
		if n > most {
			most, during = n, covered
		}
	}
	return most, during
}

// checkHeldUp finds empty receives while the only message of a group was ready. Larger groups prove nothing, because a
// node that repeats a receive can use up their rate without any client seeing it.
func (c *check) checkHeldUp(receives map[string][]*Receive) {
	sizes := map[groupName]int{}
	for _, s := range c.h.sends {
		if receives[s.Queue] != nil {
			sizes[groupName{s.Queue, s.Group}]++
		}
	}
	alone := func(s *Send) bool { return sizes[groupName{s.Queue, s.Group}] == 1 }
	ready := map[string][]readiness{}
	for _, m := range c.certainlyReady() {
		if receives[m.send.Queue] != nil {
			ready[m.send.Queue] = append(ready[m.send.Queue], m)
		}
	}
	for queue, all := range receives {
		for _, r := range all {
			if r.Outcome != OK || c.failures[queue].any(r.Start, r.End) {
				continue
			}
			left := slices.DeleteFunc(slices.Clone(ready[queue]), func(m readiness) bool {
				return !m.from.Before(r.Start) || !m.until.After(r.End) || c.mayBeHeld(m.send, r)
			})
			i := slices.IndexFunc(left, func(m readiness) bool { return alone(m.send) })
			if i >= 0 && len(r.Deliveries) == 0 {
				c.violation(HeldUp, c.messages[left[i].id], "was ready, but a receive %s returned no message", r.Span)
				break
			}
			if len(left) > 0 && slices.ContainsFunc(r.Deliveries, func(d *Delivery) bool { return alone(c.sendOf(d.Body)) }) {
				c.cases.Passed++
			}
		}
	}
}
