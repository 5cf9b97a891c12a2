package fsm

import "github.com/fastqueue/fastqueue/fsm/history"

// The state machine counts what happens in each queue for the history. These numbers are not stored, and no result depends on them.

// History returns the samples of all queues since this node opened its state.
func (f *FSM) History() *history.History { return f.history.Load() }

// record moves the activity of a batch to the history.
func (f *FSM) record(q *queue) {
	if f.onActivity != nil {
		f.onActivity(q)
	}
	states := history.States{Delayed: uint32(q.rec.Delayed), Ready: uint32(q.rec.Ready), Leased: uint32(q.rec.Leased), Dead: uint32(q.rec.Dead)}
	f.History().Record(q.rec.Name, f.state.now, states, &q.activity)
}

// countSend counts a new message.
func (s *state) countSend(q *queue, m *message) {
	q.activity.Sent++
	s.sendTimes.Add(m.number, s.now)
}

// countWait records how long a message was ready before a receive.
func (s *state) countWait(q *queue, m *message) {
	since := m.since
	if since == 0 {
		since = s.sendTimes.Of(m.number)
	}
	if since != 0 {
		q.activity.Waited = append(q.activity.Waited, history.DurationOf(s.now-since))
	}
}

// countEnd counts a deleted message or a failed attempt, and records how long the attempt took.
func (s *state) countEnd(q *queue, m *message, counter *uint32) {
	*counter++
	if m.state == leased {
		q.activity.Ran = append(q.activity.Ran, history.DurationOf(s.now-m.received))
	}
}

// countDeath counts a message that has no attempts left, even if it moves to a dead-letter queue.
func (q *queue) countDeath() { q.activity.Died++ }
