package history

import (
	"slices"
	"time"
)

// checkGroups finds groups of FIFO queues that were not strictly in order, or that had two consumers at
// the same time (I15).
func (c *check) checkGroups() {
	groups := map[groupName][]*Receive{}
	for _, r := range c.h.receives {
		if c.h.queues[r.Queue].FIFO {
			for name, part := range c.byGroup(r) {
				groups[name] = append(groups[name], part)
			}
		}
	}
	for name, receives := range groups {
		slices.SortFunc(receives, func(a, b *Receive) int { return a.Start.Compare(b.Start) })
		c.checkSequence(name, receives)
		c.checkConsumers(name, receives)
	}
}

// checkSequence finds messages that were received while an older one of their group still existed. An
// older one exists if a later receive returns it. One response can have both.
func (c *check) checkSequence(name groupName, receives []*Receive) {
	seen := map[*message]time.Time{} // start of the last receive
	for _, r := range receives {
		for _, d := range r.Deliveries {
			if m := c.messages[d.MessageID]; len(m.restarts) == 0 { // otherwise it was dead, which does not hold up the group
				seen[m] = r.Start
			}
		}
	}
	for _, r := range receives {
		last := r.Deliveries[len(r.Deliveries)-1].MessageID
		for m, until := range seen {
			if m.id < last && until.After(r.End) && !slices.ContainsFunc(r.Deliveries, func(d *Delivery) bool { return d.MessageID == m.id }) {
				c.violation(GroupOrder, m, "existed, but a receive %s returned the later %s of group %s", r.Span, last, name.group)
			}
		}
	}
}

// checkConsumers finds receives of a group during a lease of another message of this group.
func (c *check) checkConsumers(name groupName, receives []*Receive) {
	for i, a := range receives {
		for _, b := range receives[i+1:] {
			if held := c.heldBy(a, b.End); b.End.Before(held) && a.End.Before(c.heldBy(b, a.End)) {
				c.violation(GroupShared, c.messages[b.Deliveries[0].MessageID], "was received during a lease of %s of group %s, which began %s",
					a.Deliveries[0].MessageID, name.group, a.Span)
			}
			if b.Start.After(a.End) {
				break // an even later receive would find the group in the same state
			}
		}
	}
}

// heldBy returns the earliest time at which a receive can have stopped to hold up its group, as far as
// requests before another time decide it.
func (c *check) heldBy(r *Receive, before time.Time) (latest time.Time) {
	for _, d := range r.Deliveries {
		if until := c.messages[d.MessageID].leasedUntil(d, before); until.After(latest) {
			latest = until
		}
	}
	return latest
}
