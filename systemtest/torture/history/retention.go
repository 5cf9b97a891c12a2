package history

import "time"

// clockLag is how much the cluster's clock can be late after the machine of the leader stood still. The clock is right again
// after half a minute.
const clockLag = 40 * time.Second

// mayHaveExpired reports whether a message may have been old enough to disappear at a time.
func (c *check) mayHaveExpired(s *Send, at time.Time) bool {
	retention := c.h.queues[s.Queue].Retention
	return retention > 0 && at.Sub(s.Start) >= minDuration(retention)
}

// emptiedAt returns when the clients had emptied a queue. They do not receive from one whose messages have all expired.
func (c *check) emptiedAt(queue string) (at time.Time) {
	if last, ok := c.lastReceive[queue]; ok {
		return last
	}
	for _, last := range c.lastReceive {
		if last.After(at) {
			at = last
		}
	}
	return at
}

// checkExpiry finds messages that were received although they must have disappeared (I18).
func (c *check) checkExpiry(m *message) {
	s := c.sendOf(m.body)
	retention := c.h.queues[s.Queue].Retention
	if retention == 0 || !s.stored() {
		return
	}
	for _, d := range m.deliveries {
		if age := d.Of.Start.Sub(s.End); age > retention*11/10+clockLag {
			c.violation(Expiry, m, "was received %s after it was sent, although %s keeps messages for %s", age.Round(time.Second), s.Queue, retention)
		}
	}
}
