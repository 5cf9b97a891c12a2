package history

import (
	"slices"
	"time"
)

// checkFollowUps checks that a delete and its follow-up jobs were applied together or not at all (I20). It
// looks only at deletes with an unknown outcome, because other checks cover the known ones. All queues are
// empty at the end, so a message without any other delete was deleted by this one.
func (c *check) checkFollowUps() {
	for _, d := range c.h.deletes {
		if len(d.Jobs) == 0 || d.Outcome != Unknown {
			continue
		}
		m, stored := c.messages[d.Of.MessageID], 0
		var seen time.Time // the first receive of such a message
		for _, s := range d.Jobs {
			for _, job := range c.byBody[s.Body] {
				stored++
				for _, r := range job.deliveries {
					if seen.IsZero() || r.Of.End.Before(seen) {
						seen = r.Of.End
					}
				}
			}
		}
		switch {
		case stored == 0 && !slices.ContainsFunc(m.deletes, func(o *Delete) bool { return o != d && o.Outcome != Rejected }):
			c.violation(FollowUp, m, "was deleted without its follow-up jobs")
		case stored > 0 && stored < len(d.Jobs):
			c.violation(FollowUp, m, "had %d follow-up jobs, but only %d were stored", len(d.Jobs), stored)
		case stored > 0:
			for _, r := range m.deliveries {
				if r.Of.Start.After(seen) {
					c.violation(FollowUp, m, "was received %s although its follow-up jobs existed", r.Of.Span)
				}
			}
		}
	}
}
