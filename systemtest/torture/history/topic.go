package history

import (
	"fmt"
	"slices"
	"time"
)

// Publish is one message to the topic, with all repeats of its request.
type Publish struct {
	Span
	Body     string // unique
	Outcome  Outcome
	Repeated bool // the load has sent it again with the same key
	Blocked  bool // a subscriber was full
}

// Subscriber is a queue that subscribes to the topic once. Only its consumer changes it.
type Subscriber struct {
	Queue   string
	Began   Span // from the first request that subscribes, to the confirmation
	Ended   Span // the same for the end. Without an End, the subscription may go on
	Emptied bool // it had no message after Ended.Start, so its consumer has seen all earlier copies
	Copies  []Copy
}

// Copy is one delivery from a Subscriber.
type Copy struct {
	At              time.Time // end of the receive
	Body, MessageID string
}

// AddPublish records a send to the topic.
func (h *History) AddPublish(p *Publish) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.publishes[p.Body] = p
}

// AddSubscriber records a subscriber when its consumer has ended.
func (h *History) AddSubscriber(s *Subscriber) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.subscribers = append(h.subscribers, s)
}

// checkTopic checks that each message is exactly once in the queues that had subscribed, and in no other (I32).
func (c *check) checkTopic() {
	applied := c.appliedPublishes()
	for _, s := range c.h.subscribers {
		copies := c.checkCopies(s, applied)
		if !s.Emptied {
			continue
		}
		c.cases.Subscribers++
		for body, by := range applied {
			p := c.h.publishes[body]
			if !p.Start.After(s.Began.End) || !by.Before(s.Ended.Start) {
				continue
			}
			if c.cases.Copies++; p.Repeated {
				c.cases.RepeatedCopies++
			}
			if len(copies[body]) == 0 {
				c.addCopy(CopyLost, s, p, "never got")
			}
		}
	}
}

// appliedPublishes returns when each message had been stored at the latest. A copy in any queue proves that as well as
// a response does, so a send with an unknown outcome must reach all subscribers or none.
func (c *check) appliedPublishes() map[string]time.Time {
	applied := map[string]time.Time{}
	for body, p := range c.h.publishes {
		if p.Outcome == OK {
			applied[body] = p.End
		}
	}
	for _, s := range c.h.subscribers {
		for _, one := range s.Copies {
			p, by := c.h.publishes[one.Body], applied[one.Body]
			if p != nil && p.Outcome != Rejected && (by.IsZero() || one.At.Before(by)) {
				applied[one.Body] = one.At
			}
		}
	}
	return applied
}

// checkCopies finds the copies that a subscriber must not have. It returns the IDs of all copies by their bodies.
func (c *check) checkCopies(s *Subscriber, applied map[string]time.Time) map[string][]string {
	copies := map[string][]string{}
	for _, one := range s.Copies {
		if !slices.Contains(copies[one.Body], one.MessageID) {
			copies[one.Body] = append(copies[one.Body], one.MessageID)
		}
	}
	for body, ids := range copies {
		switch p := c.h.publishes[body]; {
		case p == nil:
			c.add(StrayCopy, "%s got %s %s, which was never sent", s.Queue, ids[0], shorten(body))
		case len(ids) > 1:
			c.addCopy(CopyTwice, s, p, "got "+ids[0]+" and "+ids[1]+" for")
		case p.Outcome == Rejected, applied[body].Before(s.Began.Start), !s.Ended.End.IsZero() && p.Start.After(s.Ended.End):
			c.addCopy(StrayCopy, s, p, "got "+ids[0]+" for")
		}
	}
	return copies
}

func (c *check) addCopy(k Kind, s *Subscriber, p *Publish, what string) {
	c.add(k, "%s %s %s\n    sent %s: %s, repeated: %t\n    subscribed %s\n    unsubscribed %s",
		s.Queue, what, shorten(p.Body), p.Span, p.Outcome, p.Repeated, s.Began, s.Ended)
}

func (h *History) topicSummary() string {
	var outcomes [Unknown + 1]int
	blocked, cutOff := 0, 0
	for _, p := range h.publishes {
		if outcomes[p.Outcome]++; p.Blocked {
			blocked++
		}
	}
	for _, t := range h.temporaries {
		if !t.Left && !t.Gone.IsZero() {
			cutOff++
		}
	}
	return fmt.Sprintf("%d confirmed messages to the topic (%d unknown, %d rejected by a full subscriber), "+
		"%d temporary queues (%d were deleted although their consumer had not left)",
		outcomes[OK], outcomes[Unknown], blocked, len(h.temporaries), cutOff)
}
