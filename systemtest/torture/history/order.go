package history

import (
	"fmt"
	"slices"
	"time"
)

// checkOrder finds messages that were received too early or not at all while others were ready
// (I5). A message is certainly ready from the response to its send until the start of its first
// receive. The check ignores times near a failed receive and during a slow one, because they may
// have leased and returned messages.
//
// Groups take turns. So their messages are only in order if they have different priorities or the same group.
func (c *check) checkOrder() {
	queues, groups := map[string][]*Receive{}, map[groupName][]*Receive{}
	for _, r := range c.h.receives {
		if q := c.h.queues[r.Queue]; q.Named || q.Replaced {
			continue // a job can inherit a position, wait for a lease, or end while a receive reads its body
		}
		queues[r.Queue] = append(queues[r.Queue], r)
		for name, part := range c.byGroup(r) {
			groups[name] = append(groups[name], part)
		}
	}
	readyIn, readyOf := map[string][]readiness{}, map[groupName][]readiness{}
	for _, r := range c.certainlyReady() {
		name := groupName{r.send.Queue, r.send.Group}
		readyIn[name.queue] = append(readyIn[name.queue], r)
		readyOf[name] = append(readyOf[name], r)
	}
	for queue, receives := range queues {
		if c.h.queues[queue].Groups {
			c.checkOvertaking(receives, readyIn[queue], priorityOf)
		} else {
			c.checkOvertaking(receives, readyIn[queue], positionOf)
		}
	}
	for name, receives := range groups {
		c.checkOvertaking(receives, readyOf[name], positionOf)
	}
}

// groupName names a group of a queue.
type groupName struct{ queue, group string }

// byGroup divides a receive from a queue with groups.
func (c *check) byGroup(r *Receive) map[groupName]*Receive {
	if !c.h.queues[r.Queue].Groups {
		return nil
	}
	parts := map[groupName]*Receive{}
	for _, d := range r.Deliveries {
		name := groupName{r.Queue, c.sendOf(d.Body).Group}
		if parts[name] == nil {
			part := *r
			part.Deliveries = nil
			parts[name] = &part
		}
		parts[name].Deliveries = append(parts[name].Deliveries, d)
	}
	return parts
}

// sendOf returns the send of a message, which is empty if nobody sent it.
func (c *check) sendOf(body string) *Send {
	if s := c.h.sends[body]; s != nil {
		return s
	}
	return &Send{}
}

// priorityOf returns a text that sorts like the priority of a message.
func priorityOf(s *Send, _ string) string { return fmt.Sprintf("%02d", 9-s.Priority) }

// positionOf returns a text that sorts like the position of a message. IDs sort by age.
func positionOf(s *Send, id string) string { return priorityOf(s, id) + id }

// readiness is a time during which a message was certainly ready.
type readiness struct {
	id          string
	send        *Send
	position    string
	from, until time.Time
}

func (c *check) certainlyReady() (ready []readiness) {
	for id, m := range c.messages {
		s := c.h.sends[m.body]
		if s == nil || !s.stored() || s.MessageID != "" && s.MessageID != id || s.Delay > 0 {
			continue
		}
		first := slices.MinFunc(m.deliveries, func(a, b *Delivery) int { return a.Of.Start.Compare(b.Of.Start) })
		if first.Count != 1 || first.Of.Queue != s.Queue || c.h.tasks[s.Label] != nil { // it may have moved
			continue
		}
		if m.mayHaveRestarted(s.Start, first.Of.End) { // it may have died in attempts that no client saw
			continue
		}
		ready = append(ready, readiness{id: id, send: s, from: s.End, until: first.Of.Start})
	}
	return ready
}

// checkOvertaking finds receives that skipped a ready message. Such a message was ready during the
// whole receive and comes before the last message in the response.
func (c *check) checkOvertaking(receives []*Receive, ready []readiness, position func(*Send, string) string) {
	slices.SortFunc(receives, func(a, b *Receive) int { return a.Start.Compare(b.Start) })
	places := make([]string, len(ready))
	for i := range ready {
		ready[i].position = position(ready[i].send, ready[i].id)
		places[i] = ready[i].position
	}
	slices.Sort(places)
	slices.SortFunc(ready, func(a, b readiness) int { return a.from.Compare(b.from) })
	longest := newLongest(len(places))
	placeOf := func(position string) int {
		i, _ := slices.BinarySearch(places, position)
		return i
	}
	next := 0
	for _, r := range receives {
		for ; next < len(ready) && ready[next].from.Before(r.Start); next++ {
			longest.add(placeOf(ready[next].position), &ready[next])
		}
		last := c.checkResponse(r, position)
		if r.Outcome != OK || c.failures[r.Queue].any(r.Start, r.End) {
			continue
		}
		limit := len(places)
		if len(r.Deliveries) > 0 {
			limit = placeOf(last)
		}
		m := longest.before(limit)
		switch {
		case m == nil || !m.until.After(r.End) || len(r.Deliveries) == 0 && c.mayBeEmpty(r) || c.mayBeHeld(m.send, r):
		case len(r.Deliveries) == 0:
			c.violation(Empty, c.messages[m.id], "was ready, but a receive %s returned no message", r.Span)
		default:
			c.violation(Order, c.messages[m.id], "was ready, but a receive %s returned %s", r.Span, r.Deliveries[len(r.Deliveries)-1].MessageID)
		}
	}
}

// checkResponse finds messages in the wrong order in one response, and returns the position of the last one.
func (c *check) checkResponse(r *Receive, position func(*Send, string) string) (last string) {
	for i, d := range r.Deliveries {
		s := c.sendOf(d.Body)
		p := position(s, d.MessageID)
		if p < last {
			c.add(Order, "one response from %s has %s %s with priority %d and group %q after %s", r.Queue, d.MessageID, shorten(d.Body), s.Priority, s.Group, r.Deliveries[i-1].MessageID)
		}
		last = p
	}
	return last
}

// mayBeEmpty reports whether a receive may return nothing although messages are ready.
func (c *check) mayBeEmpty(r *Receive) bool {
	return c.h.queues[r.Queue].FIFO || c.tookMessages(r) || c.mayBeLimited(r) || r.mayHaveTimedOut()
}

// tookMessages reports whether a task handled messages of the queue during a receive. The response has none if the task deletes or
// moves the leased messages before their bodies are read.
func (c *check) tookMessages(r *Receive) bool {
	for _, t := range c.h.tasks {
		if t.Queue == r.Queue && t.Start.Before(r.End) && (t.End.IsZero() || t.End.After(r.Start)) {
			return true
		}
	}
	return false
}

// longest finds the message that stays ready longest among the first positions. It is a Fenwick
// tree of maxima.
type longest struct{ tree []*readiness }

func newLongest(n int) *longest { return &longest{make([]*readiness, n+1)} }

func (l *longest) add(place int, r *readiness) {
	for i := place + 1; i < len(l.tree); i += i & -i {
		l.tree[i] = later(l.tree[i], r)
	}
}

// before returns the message before the given position that stays ready longest, or nil.
func (l *longest) before(place int) (best *readiness) {
	for i := place; i > 0; i -= i & -i {
		best = later(best, l.tree[i])
	}
	return best
}

func later(a, b *readiness) *readiness {
	if a == nil || b != nil && b.until.After(a.until) {
		return b
	}
	return a
}
