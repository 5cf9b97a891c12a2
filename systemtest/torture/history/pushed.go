package history

import (
	"slices"
	"time"
)

// A node pushes jobs before their worker can begin them. A worker begins a last attempt only after it has renewed the lease, and
// without that renewal the attempt does not count.

// unconfirmed reports whether a delivery is a pushed last attempt that its worker has not confirmed, or may not have.
func (m *message) unconfirmed(d *Delivery) (certain, possible bool) {
	certain, possible = d.Confirm, d.Confirm
	for _, ch := range m.changes[d] {
		if ch.Return == nil {
			certain = certain && ch.Outcome == Rejected
			possible = possible && ch.Outcome != OK
		}
	}
	return certain, possible
}

// checkConfirm finds last attempts that were pushed without the request to confirm them (I21).
func (c *check) checkConfirm(m *message) {
	for _, d := range m.deliveries {
		if d.Of.Pushed && !d.Confirm && c.exhausted(d.Of.Queue, d.Count) {
			c.violation(NeverBegan, m, "was pushed for its last attempt without Confirm")
		}
	}
}

// checkBegan checks a message that was dead at some time, in a queue whose messages were only pushed until then (I21). The workers
// have seen every attempt that they confirmed, so no fault can explain a violation.
func (c *check) checkBegan(m *message, queue string, dead time.Time) {
	for d, changes := range m.changes {
		if slices.ContainsFunc(changes, func(ch *Change) bool {
			began := ch.Return == nil && c.exhausted(queue, d.Count)
			gaveUp := ch.Return != nil && ch.Return.Dead
			return (began || gaveUp) && ch.Outcome != Rejected && ch.Start.Before(dead)
		}) {
			return
		}
	}
	c.violation(NeverBegan, m, "was dead in %s, although no worker had begun its last attempt", queue)
}
