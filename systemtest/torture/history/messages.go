package history

import (
	"slices"

	"github.com/fastqueue/fastqueue/client"
)

// checkLost finds acknowledged messages that are missing although no delete can have removed them
// (I1).
func (c *check) checkLost(s *Send) {
	if !s.stored() || c.h.queues[s.Queue].cancelsJobs() || c.mayHaveExpired(s, c.emptiedAt(s.Queue)) {
		return
	}
	for _, m := range c.byBody[s.Body] {
		for _, d := range m.deletes {
			if d.Outcome != Rejected {
				return
			}
		}
	}
	if t := c.h.tasks[s.Label]; t != nil && t.Delete && t.Outcome != Rejected {
		c.deletedBy[t]++
		return
	}
	c.violation(Lost, c.sent(s), "was acknowledged and then lost, although no client deleted it")
}

// checkOrigin finds messages that were never sent, were sent with another ID or body, or were
// stored twice (I8).
func (c *check) checkOrigin(m *message) {
	for _, d := range m.deliveries {
		if d.Body != m.body {
			c.violation(Unsent, m, "was also received with the body %s", shorten(d.Body))
			return
		}
	}
	s := c.h.sends[m.body]
	same := c.byBody[m.body]
	switch {
	case s == nil:
		c.violation(Unsent, m, "was received but never sent")
	case len(same) > 1:
		if m == same[0] {
			c.violation(Duplicate, m, "was sent once but also stored as %s%s", same[1].id, c.describe(same[1]))
		}
	case s.Outcome == Unknown && s.Key.revokedBefore(s.Start):
		c.violation(Revoked, m, "was received although it was sent with a revoked API key")
	case s.Outcome == Rejected:
		c.violation(Unsent, m, "was received although its send was rejected")
	case s.Duplicate:
		c.violation(Unique, m, "was received although its deduplication key belonged to %s", s.MessageID)
	case s.Outcome == OK && s.MessageID != "" && s.MessageID != m.id:
		c.violation(Unsent, m, "was acknowledged with the ID %s", s.MessageID)
	}
}

// checkRedelivered finds messages in receives that started after an acknowledged delete (I2).
func (c *check) checkRedelivered(m *message) {
	for _, d := range m.deletes {
		for _, r := range m.deliveries {
			if d.Outcome == OK && r.Of.Start.After(d.End) {
				c.violation(Redelivered, m, "was received %s after its delete was acknowledged", r.Of.Start.Sub(d.End))
			}
		}
	}
}

// checkOldReceipts finds deletes and lease changes that succeeded with the receipt of an earlier
// delivery (I3). A retried delete also succeeds if it finds the message already deleted. The history
// has only requests of the v1 API. Package load checks the rules for SQS in a scenario.
func (c *check) checkOldReceipts(m *message) {
	for old, changes := range m.changes {
		for _, ch := range changes {
			for _, r := range m.deliveries {
				if ch.Outcome == OK && m.isLater(r, old) && r.Of.End.Before(ch.Start) {
					c.violation(OldReceipt, m, "its lease was changed with an old receipt")
				}
			}
		}
	}
	for _, d := range m.deletes {
		for _, r := range m.deliveries {
			if d.Outcome == OK && m.isLater(r, d.Of) && r.Of.End.Before(d.Start) && !m.othersMayHaveDeleted(d) {
				c.violation(OldReceipt, m, "was deleted with an old receipt")
			}
		}
	}
}

// othersMayHaveDeleted reports whether another delete may have been applied before the end of d.
func (m *message) othersMayHaveDeleted(d *Delete) bool {
	return slices.ContainsFunc(m.deletes, func(o *Delete) bool { return o != d && o.Outcome != Rejected && o.Start.Before(d.End) })
}

// isLater reports whether a certainly came after b. Receive counts grow until a restart.
func (m *message) isLater(a, b *Delivery) bool {
	return a.Of.Start.After(b.Of.End) || a.Count > b.Count && b.Count > 0 && len(m.restarts) == 0
}

// checkWrongRejection finds deletes that did not find their message although no other request can
// have deleted it (I8).
func (c *check) checkWrongRejection(m *message) {
	for _, d := range m.deletes {
		if d.Outcome != Rejected || d.Code != client.CodeMessageNotFound {
			continue
		}
		gone := slices.ContainsFunc(m.deletes, func(o *Delete) bool { return o != d && o.Outcome != Rejected && o.Start.Before(d.End) })
		if !gone && !c.mayHaveLeft(m, d.Of.Of.Queue) && !c.mayHaveExpired(c.sendOf(m.body), d.End) {
			c.violation(WrongRejection, m, "was reported as missing, although no client had deleted it")
		}
	}
}
