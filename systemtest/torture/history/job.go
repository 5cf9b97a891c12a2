package history

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/anishathalye/porcupine"

	"github.com/fastqueue/fastqueue/client"
)

// Cancel deletes the messages that have a deduplication key.
type Cancel struct {
	Span
	Queue, Job string
	Outcome    Outcome
	Code       string // error code if rejected
}

// AddCancel records a delete by deduplication key.
func (h *History) AddCancel(c *Cancel) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.cancels = append(h.cancels, c)
}

// Lookup is the response to a peek by deduplication key.
type Lookup struct {
	Span
	Queue, Job string
	Body       string // empty: the key named no job
}

// AddLookup records a peek by deduplication key.
func (h *History) AddLookup(l *Lookup) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.lookups = append(h.lookups, l)
}

// jobName names a deduplication key of a queue.
type jobName struct{ queue, job string }

// checkKeyWindows finds messages that were stored although their key was taken, duplicates that do not
// name the first message, and keys that were taken for too long (I16).
func (c *check) checkKeyWindows() {
	byKey := map[jobName][]*Send{}
	for _, s := range c.h.sends {
		if q := c.h.queues[s.Queue]; q.KeyWindow > 0 && !q.Named && s.Job != "" && s.Outcome != Rejected {
			name := jobName{s.Queue, s.Job}
			byKey[name] = append(byKey[name], s)
		}
	}
	for _, sends := range byKey {
		slices.SortFunc(sends, func(a, b *Send) int { return a.Start.Compare(b.Start) })
		for i, s := range sends {
			switch {
			case s.Duplicate:
				c.checkDuplicate(s, sends)
			case s.Outcome == OK && i > 0:
				c.checkTaken(s, sends[:i])
			}
		}
	}
}

// checkTaken finds another message that had the key of a stored one at the same time. Either can be the first one, if its
// request took long.
func (c *check) checkTaken(s *Send, earlier []*Send) {
	for _, first := range earlier {
		if gap := max(s.End.Sub(first.Start), first.End.Sub(s.Start)); first.stored() && gap < minDuration(c.h.queues[s.Queue].KeyWindow) {
			c.violation(Unique, c.sent(s), "was stored within %s of %s with the same key", gap, first.MessageID)
		}
	}
}

// checkDuplicate compares a duplicate with the message that it names. A send with unknown outcome may
// have stored that message.
func (c *check) checkDuplicate(s *Send, sends []*Send) {
	window := c.h.queues[s.Queue].KeyWindow
	for _, first := range sends {
		switch {
		case first == s || first.Duplicate:
		case first.Outcome == Unknown, first.MessageID == s.MessageID && s.Start.Sub(first.End) < window*11/10+clockLag:
			return
		}
	}
	c.add(Unique, "a send %s with the key %s of %s returned %s, which did not have this key", s.Span, s.Job, s.Queue, s.MessageID)
}

// jobStep is a request about the jobs with one key. Only a key with a window can have several open jobs.
type jobStep struct {
	Span
	action  jobAction
	body    string // of the message; empty: any
	outcome Outcome
}

type jobAction string

const (
	storeJob  jobAction = "send"      // only if no job is open
	addJob    jobAction = "add"       // a send after the window, whatever is open
	findJob   jobAction = "found"     // a receive showed the message
	nameJob   jobAction = "named"     // a peek or a duplicate showed the message
	deleteJob jobAction = "delete"    // by receipt
	missJob   jobAction = "not found" // by receipt
	cancelJob jobAction = "cancel"    // by key
	noJob     jobAction = "no job"    // a cancel or peek found nothing, or all queues are empty
)

func (s *jobStep) String() string {
	return fmt.Sprintf("%s %s %s %s", s.Span, s.action, shorten(s.body), s.outcome)
}

// apply returns the bodies of the open jobs after a step, and reports whether the response is correct. The bodies
// are ordered from oldest to newest.
func (s *jobStep) apply(open []string) (ok bool, next []string) {
	at, newest := slices.Index(open, s.body), len(open)-1
	switch s.action {
	case storeJob:
		if len(open) > 0 {
			return s.outcome == Unknown, open
		}
		return true, []string{s.body}
	case addJob:
		return true, append(slices.Clip(open), s.body)
	case findJob:
		return at >= 0, open
	case nameJob:
		return len(open) > 0 && (s.body == "" || at == newest), open
	case deleteJob:
		if at >= 0 {
			return true, slices.Concat(open[:at], open[at+1:])
		}
		return true, open // an earlier attempt has deleted it
	case missJob:
		return at < 0, open
	case cancelJob:
		return len(open) > 0 || s.outcome == Unknown, nil
	}
	return len(open) == 0, nil
}

// checkUniqueJobs searches for an order of the requests about each key that explains all
// responses (I16, I25). It also finds lost jobs, because no message has a key when all queues are empty.
func (c *check) checkUniqueJobs() {
	for name, steps := range c.jobSteps() {
		kind := Unique
		if c.h.queues[name.queue].Named {
			kind = WrongJob
			c.countNamed(steps, c.h.queues[name.queue].KeyWindow)
		}
		model := porcupine.Model{
			Init:  func() any { return []string(nil) },
			Equal: func(a, b any) bool { return slices.Equal(a.([]string), b.([]string)) },
			Step:  func(state, input, _ any) (bool, any) { return input.(*jobStep).apply(state.([]string)) },
		}
		var events []porcupine.Operation
		for _, s := range steps {
			end := s.End.UnixNano()
			if s.outcome == Unknown {
				end = math.MaxInt64
			}
			events = append(events, porcupine.Operation{Input: s, Call: s.Start.UnixNano(), Return: end})
		}
		switch porcupine.CheckOperationsTimeout(model, events, searchLimit) {
		case porcupine.Illegal:
			var text strings.Builder
			slices.SortFunc(steps, func(a, b *jobStep) int { return a.Start.Compare(b.Start) })
			for _, s := range steps {
				fmt.Fprintf(&text, "\n    %s", s)
			}
			c.add(kind, "no order explains the responses about the key %s of %s:%s", name.job, name.queue, text.String())
		case porcupine.Unknown:
			c.undecided = append(c.undecided, "key "+name.job)
		}
	}
}

// countNamed counts the responses in which a key has named a job after its window.
func (c *check) countNamed(steps []*jobStep, window time.Duration) {
	for _, s := range steps {
		if sent := c.sendOf(s.body); s.action == nameJob && sent.stored() && s.body != "" && sent.IfExists == "" &&
			s.Start.Sub(sent.End) > window {
			c.cases.Named++
		}
	}
}

// jobSteps returns all requests about the keys of unique and named jobs.
func (c *check) jobSteps() map[jobName][]*jobStep {
	steps := map[jobName][]*jobStep{}
	add := func(queue, job string, s Span, action jobAction, body string, a Outcome) {
		name := jobName{queue, job}
		steps[name] = append(steps[name], &jobStep{s, action, body, a})
	}
	bodies := map[string]string{} // by message ID
	for _, s := range c.h.sends {
		if s.stored() {
			bodies[s.MessageID] = s.Body
		}
	}
	for id, m := range c.messages {
		bodies[id] = m.body
	}
	for _, s := range c.h.sends {
		q := c.h.queues[s.Queue]
		switch byWindow := q.Named && s.IfExists == ""; {
		case !q.Unique && !q.Named || s.Outcome == Rejected:
		case byWindow && s.Duplicate: // its job may have ended
		case byWindow:
			add(s.Queue, s.Job, s.Span, addJob, s.Body, s.Outcome)
		case s.Duplicate:
			add(s.Queue, s.Job, s.Span, nameJob, bodies[s.MessageID], OK)
		default:
			add(s.Queue, s.Job, s.Span, storeJob, s.Body, s.Outcome)
		}
	}
	for _, m := range c.messages {
		s := c.sendOf(m.body)
		if q := c.h.queues[s.Queue]; !q.Unique && !q.Named {
			continue
		}
		for _, d := range m.deliveries {
			add(s.Queue, s.Job, d.Of.Span, findJob, m.body, OK)
		}
		for _, d := range m.deletes {
			switch {
			case d.Outcome != Rejected:
				add(s.Queue, s.Job, d.Span, deleteJob, m.body, d.Outcome)
			case d.Code == client.CodeMessageNotFound:
				add(s.Queue, s.Job, d.Span, missJob, m.body, OK)
			}
		}
	}
	for _, x := range c.h.cancels {
		switch {
		case x.Outcome != Rejected:
			add(x.Queue, x.Job, x.Span, cancelJob, "", x.Outcome)
		case x.Code == client.CodeMessageNotFound:
			add(x.Queue, x.Job, x.Span, noJob, "", OK)
		}
	}
	for _, l := range c.h.lookups {
		if l.Body == "" {
			add(l.Queue, l.Job, l.Span, noJob, "", OK)
		} else {
			add(l.Queue, l.Job, l.Span, nameJob, l.Body, OK)
		}
	}
	for name, all := range steps {
		end := slices.MaxFunc(all, func(a, b *jobStep) int { return a.End.Compare(b.End) }).End
		add(name.queue, name.job, Span{end, end}, noJob, "", OK)
	}
	return steps
}
