package history

import (
	"slices"
	"time"

	"github.com/fastqueue/fastqueue/client"
)

// Finish is an attempt to delete a kept job with a result. Each attempt has another result.
type Finish struct {
	Span
	MessageID, Result string
	Keep              time.Duration
	Outcome           Outcome
}

// Look is the response to a peek or a wait for a kept job that has existed before the request.
type Look struct {
	Span
	MessageID string
	State     client.State // empty: the job was not found
	Result    string
	Waited    bool
}

// AddFinish records an attempt to finish a kept job.
func (h *History) AddFinish(f *Finish) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.finishes = append(h.finishes, f)
}

// AddLook records what a client saw of a kept job.
func (h *History) AddLook(l *Look) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.looks = append(h.looks, l)
}

// AddTrim records a time in which the cluster has trimmed finished jobs.
func (h *History) AddTrim(s Span) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.trims = append(h.trims, s)
}

// FinishedBefore returns the IDs of the kept jobs whose results were confirmed before a time, from oldest to newest.
func (h *History) FinishedBefore(t time.Time) (ids []string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, f := range h.finishes {
		if f.Outcome == OK && f.End.Before(t) {
			ids = append(ids, f.MessageID)
		}
	}
	return ids
}

// checkResults finds results that are wrong, or missing before their time (I22).
func (c *check) checkResults() {
	possible := map[string][]*Finish{}
	for _, f := range c.h.finishes {
		if f.Outcome != Rejected {
			possible[f.MessageID] = append(possible[f.MessageID], f)
		}
	}
	seen := map[string]*Look{} // the earliest one that has found the job done
	for _, l := range c.h.looks {
		if first := seen[l.MessageID]; l.State == client.Done && (first == nil || l.End.Before(first.End)) {
			seen[l.MessageID] = l
		}
	}
	for _, l := range c.h.looks {
		c.checkLook(l, possible[l.MessageID], seen[l.MessageID])
	}
}

// checkLook compares a look with the attempts that may have finished its job, and with the first look at its result, which can be nil.
func (c *check) checkLook(l *Look, finishes []*Finish, first *Look) {
	hadEnded := first != nil && first.End.Before(l.Start)
	if i := slices.IndexFunc(finishes, func(f *Finish) bool { return f.Outcome == OK }); i >= 0 {
		finishes, hadEnded = finishes[i:i+1], hadEnded || finishes[i].End.Before(l.Start)
	}
	explained := func(by func(*Finish) bool) bool {
		return slices.ContainsFunc(finishes, func(f *Finish) bool { return f.Start.Before(l.End) && by(f) })
	}
	switch l.State {
	case "":
		if !explained(func(f *Finish) bool { return c.mayBeGone(f, l.End) }) {
			c.add(ResultLost, "%s was not found %s, although it had neither expired nor been trimmed%s", l.MessageID, l.Span, describeFinishes(finishes))
		}
	case client.Done:
		if l.Result != first.Result || !explained(func(f *Finish) bool { return f.Result == l.Result }) {
			c.add(WrongResult, "%s had the result %q of %d bytes %s, and %q at first%s",
				l.MessageID, shorten(l.Result), len(l.Result), l.Span, shorten(first.Result), describeFinishes(finishes))
		}
	default:
		if hadEnded || l.Waited {
			c.add(ResultLost, "%s was %s instead of done %s, after a wait: %t%s", l.MessageID, l.State, l.Span, l.Waited, describeFinishes(finishes))
		}
	}
}

// mayBeGone reports whether a job that f has finished may have expired or been trimmed by a time.
func (c *check) mayBeGone(f *Finish, at time.Time) bool {
	return at.Sub(f.Start) >= minDuration(f.Keep) ||
		slices.ContainsFunc(c.h.trims, func(trim Span) bool { return trim.Start.Before(at) && f.Start.Before(trim.End) })
}

func describeFinishes(finishes []*Finish) (text string) {
	for _, f := range finishes {
		text += "\n    finished " + f.Span.String() + " with " + shorten(f.Result) + ", kept for " + f.Keep.String() + ": " + f.Outcome.String()
	}
	return text
}
