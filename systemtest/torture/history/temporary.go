package history

import "time"

// IdleTime is the setting delete_when_idle of all temporary queues, which is the shortest one.
const IdleTime = 10 * time.Second

// Temporary is the life of a temporary queue. Only its one consumer changes it.
type Temporary struct {
	Queue string
	Left  bool      // its consumer abandons it
	Uses  []Use     // in order. The first one is its creation
	Seen  time.Time // start of the last request that found it
	Gone  time.Time // end of the first request that did not; zero: none
	Stuck bool      // it has no consumer, but a healthy cluster has kept it for a long time
}

// Use is a successful request that shows a consumer to the cluster.
type Use struct {
	Span
	Lease time.Duration // that the consumer holds from then on
}

// AddTemporary records a temporary queue, which its consumer goes on to change.
func (h *History) AddTemporary(t *Temporary) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.temporaries = append(h.temporaries, t)
}

// checkTemporaries checks that temporary queues are deleted if they have no consumer, and only then (I33).
func (c *check) checkTemporaries() {
	for _, t := range c.h.temporaries {
		last := t.Uses[len(t.Uses)-1]
		switch {
		case t.Stuck:
			c.add(NeverDeleted, "%s still existed %s after its last use %s", t.Queue, t.Seen.Sub(last.End), last.Span)
		case t.Gone.IsZero():
		case !t.mayHaveBeenIdle():
			c.add(DeletedInUse, "%s was missing %s after its use %s with a lease of %s, and had %d earlier uses",
				t.Queue, t.Gone.Sub(last.Start), last.Span, last.Lease, len(t.Uses)-1)
		case t.Left:
			c.cases.Abandoned++
			for _, other := range c.h.temporaries {
				if other.Uses[0].End.Before(last.Start) && other.Seen.After(t.Gone) {
					c.cases.Outlived++
				}
			}
		}
	}
}

// mayHaveBeenIdle reports whether the cluster may have seen no consumer for IdleTime before the queue was gone.
// An earlier gap counts for another IdleTime, because requests can overtake a deletion that is under way.
func (t *Temporary) mayHaveBeenIdle() bool {
	idle, last := minDuration(IdleTime), t.Uses[len(t.Uses)-1]
	until := t.Uses[0].Start // the consumer was there at this time or later
	for _, u := range t.Uses {
		if u.End.Sub(until) >= idle && last.Start.Sub(u.End) < IdleTime {
			return true
		}
		if end := u.Start.Add(minDuration(u.Lease)); end.After(until) {
			until = end
		}
	}
	return t.Gone.Sub(until) >= idle
}
