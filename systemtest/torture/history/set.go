package history

import (
	"time"

	"github.com/fastqueue/fastqueue/client"
)

// Set is a set whose members are all confirmed. Workers try only one way to end each member, so its counts are known in advance, also
// if requests have an unknown outcome.
type Set struct {
	Counts  client.SetCounts
	Members []string // bodies, also those of follow-up jobs
	Sealed  Span     // from the first request for the seal until its confirmation; no End: never confirmed
}

// SetEnd shows that a set has ended. It is a delivery of its message, or the response to a wait.
type SetEnd struct {
	Span
	Name      string
	MessageID string
	Counts    client.SetCounts
	Delivered bool
}

// AddSet records a set after the requests for its seal.
func (h *History) AddSet(s *Set) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.sets[s.Counts.Name] = s
}

// AddMemberEnd records an attempt to end a member of a set.
func (h *History) AddMemberEnd(body string, start time.Time, a Outcome) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if first, ok := h.memberEnds[body]; a != Rejected && (!ok || start.Before(first)) {
		h.memberEnds[body] = start
	}
}

// AddSetEnd records that a client has seen the end of a set.
func (h *History) AddSetEnd(e *SetEnd) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.setEnds = append(h.setEnds, e)
}

// checkSets finds sets whose message is missing, early, wrong or sent twice (I23).
func (c *check) checkSets() {
	messageOf, delivered := map[string]string{}, map[string]bool{}
	for _, e := range c.h.setEnds {
		delivered[e.Name] = delivered[e.Name] || e.Delivered
		switch id, ok := messageOf[e.Name]; {
		case !ok:
			messageOf[e.Name] = e.MessageID
			c.checkSetEnd(e)
		case id != e.MessageID:
			c.add(SetTwice, "%s has sent %s and %s", e.Name, id, e.MessageID)
		default:
			c.checkSetEnd(e)
		}
	}
	for name, s := range c.h.sets {
		if !s.Sealed.End.IsZero() && !delivered[name] {
			c.add(SetSilent, "%s was sealed %s and its queues are empty, but nobody has received its message", name, s.Sealed)
		}
	}
}

func (c *check) checkSetEnd(e *SetEnd) {
	s := c.h.sets[e.Name]
	if s == nil || e.End.Before(s.Sealed.Start) {
		c.add(SetEarly, "%s had ended %s, before its seal", e.Name, e.Span)
		return
	}
	for _, body := range s.Members {
		if start, ok := c.h.memberEnds[body]; !ok || e.End.Before(start) {
			c.add(SetEarly, "%s had ended %s, while its member %q was open", e.Name, e.Span, body)
			return
		}
	}
	if e.Counts != s.Counts {
		c.add(SetCounts, "%s had ended %s with %+v instead of %+v", e.Name, e.Span, e.Counts, s.Counts)
	}
}
