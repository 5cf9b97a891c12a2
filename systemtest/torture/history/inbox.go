package history

import (
	"fmt"
	"time"
)

// InboxSend is a send with IfExistsSignal, with all repeats of its request. Value is its body.
type InboxSend struct {
	Signal
	Job       string // the ID in the response
	Cancelled bool   // a client may have cancelled the job with its key
}

// InboxPlace is the payload of a job or one of its waits. Every replay reads the same message there.
type InboxPlace struct {
	Job   string
	Index int // 0 is the payload. The job restarts between its waits 1 and 2
}

func (p InboxPlace) String() string { return fmt.Sprintf("message %d of %s", p.Index, p.Job) }

// InboxRead is a message that a handler has got, or that a dead job holds at the end.
type InboxRead struct {
	InboxPlace
	At   time.Time
	Body string // or TimedOut
	Held bool   // by a dead job, which has read nothing
}

// AddInboxSend records a send with IfExistsSignal.
func (h *History) AddInboxSend(s InboxSend) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.inboxSends[s.Value] = s
}

// AddInboxRead records where such a message has arrived.
func (h *History) AddInboxRead(r InboxRead) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.inboxReads = append(h.inboxReads, r)
}

// SetInboxesDrained records the start of the last look at the inboxes, which found only dead jobs.
func (h *History) SetInboxesDrained(at time.Time) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.inboxesDrained = at
}

// checkInboxes checks that each confirmed send with IfExistsSignal is in exactly one place (I37).
func (c *check) checkInboxes() {
	byPlace, byBody := map[InboxPlace]InboxRead{}, map[string]InboxRead{}
	for _, r := range c.h.inboxReads {
		if first, known := byPlace[r.InboxPlace]; !known {
			byPlace[r.InboxPlace] = r
		} else if first.Body == r.Body {
			continue
		} else {
			c.add(WaitTwice, "%s was %s and %s", r.InboxPlace, first.Body, r.Body)
		}
		send, isSent := c.h.inboxSends[r.Body]
		switch first, known := byBody[r.Body]; {
		case r.Body == TimedOut:
		case !isSent || send.Outcome == Rejected:
			c.add(Unsent, "%s is %s, which was rejected or never sent", r.InboxPlace, r.Body)
		case known:
			c.add(InboxTwice, "%s is %s and %s", r.Body, first.InboxPlace, r.InboxPlace)
		default:
			byBody[r.Body] = r
		}
	}
	for body, send := range c.h.inboxSends {
		switch r, known := byBody[body]; {
		case send.Outcome != OK, send.End.After(c.h.inboxesDrained), !known && send.Cancelled:
		case !known:
			c.add(InboxLost, "%s was confirmed for %s %s, but nobody has it", body, send.Job, send.Span)
		case r.Held:
			c.cases.HeldSends++
		case r.Job != send.Job:
			c.cases.PassedSends++
		case r.Index == 2 && send.End.Before(byPlace[InboxPlace{r.Job, 1}].At):
			c.cases.CarriedSends++
		}
	}
}
