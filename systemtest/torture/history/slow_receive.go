package history

import (
	"slices"
	"time"
)

// A node returns messages whose lease is half over before it can deliver them, and receives again. No client sees this, but it happens
// only within a receive that takes that long.

func (r *Receive) isSlow() bool { return r.Lease > 0 && r.End.Sub(r.Start) > minDuration(r.Lease/2) }

// mayBeHeld reports whether another receive may have held a message during r without delivering it. The time for which a long poll
// has waited before the send does not count. r can be the part of a group.
func (c *check) mayBeHeld(s *Send, r *Receive) bool {
	return slices.ContainsFunc(c.slow[r.Queue], func(o *Receive) bool {
		return o.Span != r.Span && o.Start.Before(r.End) && o.End.After(r.Start) && o.End.Sub(s.Start) > minDuration(o.Lease/2)
	})
}

// mayHaveLapsed reports whether a whole lease can have passed within one receive, between two times.
func (c *check) mayHaveLapsed(queue string, from, to time.Time) bool {
	return slices.ContainsFunc(c.slow[queue], func(o *Receive) bool {
		end := earlier(o.End, to)
		return min(end.Sub(o.Start), end.Sub(from)) >= minDuration(o.Lease)
	})
}

// requestTime is the least time for which a node tries to serve a receive.
const requestTime = 4 * time.Second

// mayHaveTimedOut reports whether a successful receive may have run out of time. A node must confirm
// deletes that are committed, so it then responds without messages instead of with an error.
func (r *Receive) mayHaveTimedOut() bool { return r.HasDeletes && r.End.Sub(r.Start) >= requestTime }
