package history

import "slices"

// Inventory lists all messages of some queues, in every state, at one time. That time is within the
// span, for example that of the request for a backup.
type Inventory struct {
	Span
	Messages map[string][]Listed // by queue; an empty queue has an empty list
	// OfStandby marks a restored standby. The span is from the time that the restore has reported to the loss of the voters.
	OfStandby bool
}

// Listed is a message in an Inventory.
type Listed struct {
	MessageID, Body string
	Dead            bool
}

// checkInventory finds messages that are stored twice, in one queue or in two, messages after their
// delete, and messages that are missing although no client deleted them (I1, I2, I8). Dead messages
// are no exception.
func (c *check) checkInventory(i *Inventory) {
	listed := map[string]string{} // queues by body
	lost, redelivered := Lost, Redelivered
	if i.OfStandby {
		lost, redelivered, i = SiteLost, NeverExisted, c.narrowed(i)
	}
	for queue, messages := range i.Messages {
		for _, l := range messages {
			m := c.messages[l.MessageID]
			if m == nil {
				m = &message{id: l.MessageID, body: l.Body}
			}
			if i.OfStandby && m.body != l.Body {
				c.violation(NeverExisted, m, "had the body %s in the standby", shorten(l.Body))
			}
			if other := listed[l.Body]; other != "" {
				c.violation(Duplicate, m, "was sent once, but was in %s and in %s %s", other, queue, i.Span)
			}
			listed[l.Body] = queue
			if l.Dead && c.h.queues[queue].OnlyPushed {
				c.checkBegan(m, queue, i.End)
			}
			if slices.ContainsFunc(m.deletes, func(d *Delete) bool { return d.Outcome == OK && d.End.Before(i.Start) }) {
				c.violation(redelivered, m, "was still in %s %s after its delete was acknowledged", queue, i.Span)
			}
		}
	}
	for _, s := range c.h.sends {
		_, complete := i.Messages[s.Queue]
		t := c.h.tasks[s.Label]
		if !complete || !s.stored() || !s.End.Before(i.Start) || listed[s.Body] != "" || t != nil && t.Delete {
			continue
		}
		m := c.sent(s)
		if !slices.ContainsFunc(m.deletes, func(d *Delete) bool { return d.Outcome != Rejected && d.Start.Before(i.End) }) {
			c.violation(lost, m, "was in no queue %s, although no client had deleted it", i.Span)
		}
	}
}

// narrowed returns an inventory whose span begins no earlier than the send of its newest message. A state that the cluster had
// contains all that was confirmed before that send began, whatever time the restore has reported.
func (c *check) narrowed(i *Inventory) *Inventory {
	narrow := *i
	for _, messages := range i.Messages {
		for _, l := range messages {
			if s := c.h.sends[l.Body]; s != nil && s.Start.After(narrow.Start) {
				narrow.Start = s.Start
			}
		}
	}
	return &narrow
}
