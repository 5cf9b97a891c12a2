package history

import (
	"slices"
	"time"
)

// JobPause is a confirmed return with a pause, after which the returned job is ready.
type JobPause struct {
	Span
	Queue    string
	Group    string // empty: the whole queue is paused
	Length   time.Duration
	Receives []GroupsReceived
}

// GroupsReceived is a successful receive, with the group of each job.
type GroupsReceived struct {
	Span
	Groups []string
}

// AddJobPause records a pause with its receives.
func (h *History) AddJobPause(p *JobPause) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.jobPauses = append(h.jobPauses, p)
}

// covers reports whether a request was certainly within the pause.
func (p *JobPause) covers(request Span) bool {
	return !request.Start.Before(p.End) && request.End.Before(p.Start.Add(minDuration(p.Length)))
}

// checkJobPauses checks the receives that were certainly within a pause (I41).
func (c *check) checkJobPauses() {
	for _, p := range c.h.jobPauses {
		isPaused := func(group string) bool { return p.Group == "" || group == p.Group }
		for _, r := range p.Receives {
			switch {
			case !p.covers(r.Span):
			case slices.ContainsFunc(r.Groups, isPaused):
				c.add(PauseBroken, "a return %s paused %s (group %q) for %s, but a receive %s got jobs of %q",
					p.Span, p.Queue, p.Group, p.Length, r.Span, r.Groups)
			case p.Group == "":
				c.cases.QueuePaused++
			case len(r.Groups) > 0:
				c.cases.GroupPaused++
			}
		}
	}
}
