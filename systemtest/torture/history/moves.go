package history

import (
	"fmt"
	"slices"
	"time"
)

// Task returns or deletes all messages of a queue with one label. Workers also receive, delete and
// move them at the same time.
type Task struct {
	Span             // until a client saw that it had ended
	Queue, To string // To is the queue to which the messages move; empty: none
	Label     string
	Delete    bool
	Outcome   Outcome // of the request that started it

	// The final progress.
	Ended         bool
	Complete      bool // it was not cancelled, so it has handled all messages
	Done, Skipped int
}

func (t *Task) String() string {
	return fmt.Sprintf("task from %s to %q, delete: %t, %s, %s: ended: %t, complete: %t, %d done, %d skipped",
		t.Queue, t.To, t.Delete, t.Span, t.Outcome, t.Ended, t.Complete, t.Done, t.Skipped)
}

// AddTask records a task. Its label must be unique.
func (h *History) AddTask(t *Task) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.tasks[t.Label] = t
}

// EndTask records the final progress of a task. The cluster must have listed it just now.
func (h *History) EndTask(label string, complete bool, done, skipped int) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if t := h.tasks[label]; t != nil {
		t.Ended, t.Complete, t.Done, t.Skipped = true, complete, done, skipped
		if t.End.IsZero() {
			t.End = time.Now()
		}
	}
}

// addTasks adds to each message that a task may have returned it.
func (c *check) addTasks() {
	for _, m := range c.messages {
		s := c.h.sends[m.body]
		if s == nil {
			continue
		}
		if t := c.h.tasks[s.Label]; t != nil && t.Outcome != Rejected {
			m.restarts = append(m.restarts, &Restart{Span: t.Span, Queue: t.Queue, MessageID: m.id, Outcome: Unknown, ByTask: true})
		}
	}
}

// destination returns the queue to which a returned message moves, or an empty name.
func (c *check) destination(d *Delivery, r *Return) string {
	if r.To == "" && (r.Dead || r.Failed && c.exhausted(d.Of.Queue, d.Count)) {
		return c.h.queues[d.Of.Queue].DeadLetters
	}
	return r.To
}

// mayHaveLeft reports whether a message may have moved out of a queue, or another client may have canceled it.
func (c *check) mayHaveLeft(m *message, queue string) bool {
	return c.h.queues[queue].cancelsJobs() || slices.ContainsFunc(m.deliveries, func(d *Delivery) bool { return d.Of.Queue != queue }) ||
		slices.ContainsFunc(m.restarts, func(r *Restart) bool { return r.ByTask || r.Queue != queue })
}

// checkMoves finds messages that were received from the old queue after a confirmed move, and messages
// in a dead-letter queue that have not died (I12, I13).
func (c *check) checkMoves(m *message) {
	for d, changes := range m.changes {
		for _, ch := range changes {
			if ch.Return != nil && ch.Outcome == OK && c.destination(d, ch.Return) != "" {
				c.checkLeft(m, Moved, d.Of.Queue, ch.End)
			}
		}
	}
	s := c.h.sends[m.body]
	if s == nil {
		return
	}
	if t := c.h.tasks[s.Label]; t != nil && t.Complete {
		switch {
		case t.Delete:
			c.checkLeft(m, Redelivered, t.Queue, t.End)
		case t.To != "":
			c.checkLeft(m, Moved, t.Queue, t.End)
		}
	}
	if q := c.h.queues[s.Queue]; q.DeadLetters != "" && len(m.restarts) == 0 {
		c.checkDeadLetter(m, q)
	}
}

// checkLeft finds receives from a queue that began after a message had left it. Only a return from
// another queue can bring it back.
func (c *check) checkLeft(m *message, k Kind, queue string, left time.Time) {
	for _, d := range m.deliveries {
		back := slices.ContainsFunc(m.restarts, func(r *Restart) bool { return r.Queue != queue && r.Start.Before(d.Of.End) })
		if d.Of.Queue == queue && d.Of.Start.After(left) && !back {
			c.violation(k, m, "was received from %s %s after it had left", queue, d.Of.Start.Sub(left))
		}
	}
}

// checkDeadLetter finds a message that moved to the dead-letter queue before its last attempt.
func (c *check) checkDeadLetter(m *message, q Queue) {
	for _, changes := range m.changes {
		if slices.ContainsFunc(changes, func(ch *Change) bool { return ch.Return != nil && (ch.Return.Dead || ch.Return.To != "") }) {
			return
		}
	}
	for _, d := range m.deliveries {
		if d.Of.Queue == q.DeadLetters && d.Count > 0 && d.Count <= q.MaxAttempts {
			c.violation(Death, m, "was in %s after %d attempts, although no worker gave up", q.DeadLetters, d.Count-1)
		}
	}
}

// checkTasks finds tasks that handled more messages than there were, and messages that are missing
// although their task did not delete them (I1, I13).
func (c *check) checkTasks() {
	sent := map[string]int{} // by label
	for _, s := range c.h.sends {
		if s.Outcome != Rejected {
			sent[s.Label]++
		}
	}
	for label, t := range c.h.tasks {
		switch missing := c.deletedBy[t]; {
		case !t.Ended:
		case t.Done+t.Skipped > sent[label]:
			c.add(Repeated, "%d messages have the label %s: %s", sent[label], label, t)
		case missing > t.Done:
			c.add(Lost, "%d messages with the label %s are missing: %s", missing, label, t)
		}
	}
}
