package history

import (
	"slices"
	"time"
)

// Limits are settings that a queue certainly had during a time.
type Limits struct {
	Span
	Queue     string
	Paused    bool
	MaxLeased int // 0: no limit
	PerSecond int // 0: no limit

	PerGroup int // deliveries of each group in Period; 0: no limit
	Period   time.Duration
}

func (l *Limits) none() bool {
	return !l.Paused && l.MaxLeased == 0 && l.PerSecond == 0 && l.PerGroup == 0
}

// contains reports whether a receive began and ended while the queue had these limits.
func (l *Limits) contains(r *Receive) bool {
	return l.Queue == r.Queue && l.Start.Before(r.Start) && l.End.After(r.End)
}

// AddLimits records the limits of a queue.
func (h *History) AddLimits(l *Limits) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.limits = append(h.limits, l)
}

// mayBeLimited reports whether limits may explain that a receive returned nothing.
func (c *check) mayBeLimited(r *Receive) bool {
	known := func(l *Limits) bool { return l.Queue == r.Queue }
	return slices.ContainsFunc(c.h.limits, known) && !slices.ContainsFunc(c.h.limits, func(l *Limits) bool { return l.none() && l.contains(r) })
}

// checkLimits finds deliveries that the limits of a queue did not allow (I17).
func (c *check) checkLimits() {
	byQueue := map[string][]*Receive{}
	for _, r := range c.h.receives {
		if len(r.Deliveries) > 0 {
			byQueue[r.Queue] = append(byQueue[r.Queue], r)
		}
	}
	for _, l := range c.h.limits {
		var during []*Receive
		for _, r := range byQueue[l.Queue] {
			if l.contains(r) {
				during = append(during, r)
			}
		}
		switch {
		case l.Paused && len(during) > 0:
			c.add(Limit, "%s was paused %s, but a receive %s returned %d messages", l.Queue, l.Span, during[0].Span, len(during[0].Deliveries))
		case l.MaxLeased > 0:
			c.checkLeased(l, during, byQueue[l.Queue])
		case l.PerSecond > 0:
			c.checkRate(l, during)
		}
	}
}

// checkLeased finds receives after which more messages were leased than allowed. Leases from before the
// limit also count.
func (c *check) checkLeased(l *Limits, during, all []*Receive) {
	for _, r := range during {
		leased := len(r.Deliveries)
		for _, earlier := range all {
			if !earlier.End.Before(r.Start) {
				continue
			}
			for _, d := range earlier.Deliveries {
				if c.messages[d.MessageID].leasedUntil(d, r.End).After(r.End) {
					leased++
				}
			}
		}
		if leased > l.MaxLeased {
			c.add(Limit, "%s could have %d leased messages %s, but had %d after a receive %s", l.Queue, l.MaxLeased, l.Span, leased, r.Span)
			return
		}
	}
}

// checkRate finds times with more deliveries than allowed.
func (c *check) checkRate(l *Limits, during []*Receive) {
	slices.SortFunc(during, func(a, b *Receive) int { return a.Start.Compare(b.Start) })
	for i, first := range during {
		later := slices.SortedFunc(slices.Values(during[i:]), func(a, b *Receive) int { return a.End.Compare(b.End) })
		n := 0
		for _, r := range later {
			n += len(r.Deliveries)
			if took := r.End.Sub(first.Start); n > l.PerSecond*l.secondsIn(took) {
				c.add(Limit, "%s could deliver %d messages in each second, but delivered %d within %s from %s on", l.Queue, l.PerSecond, n, took, first.Span)
				return
			}
		}
	}
}

// secondsIn returns how often a queue can use up its rate within a time.
func (l *Limits) secondsIn(d time.Duration) int {
	n := 1
	for minDuration(time.Duration(n)*time.Second) <= d {
		n++
	}
	return n
}
