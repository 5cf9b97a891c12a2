package history

import (
	"slices"
	"time"
)

// Limiter is what the workers of a limiter's members have seen. Its limits never change.
type Limiter struct {
	Name                string
	MaxLeased, PerGroup int // leases; 0: no limit
	PerPeriod           int // deliveries; 0: no limit
	Period              time.Duration

	Accepted []string         // the jobs whose send was confirmed
	Receives []*MemberReceive // the successful ones
	Pauses   []JobPause       // without their receives
	Passed   int              // follow-up jobs that left their queue with more than twice its max_length
	Rejected int              // follow-up jobs that had no room
	Drained  bool             // all members were empty at the end
}

// MemberReceive is a receive from a member of a limiter.
type MemberReceive struct {
	Span
	Queue string
	Lease time.Duration
	Jobs  []LimitedJob

	Released time.Time // no request for one of its jobs began earlier
}

// LimitedJob is a job that a member has delivered.
type LimitedJob struct {
	Body, Group string
	Delivered   time.Time // It is a time of the cluster's clock, or zero if that is unknown.
}

// LimiterCases counts the situations in which a limiter could have failed.
type LimiterCases struct {
	AtLeases  int // jobs of several members have had all leases
	Handovers int // a group with one lease has passed from one member to another
	AtRate    int // a limiter has used up its rate
	Paused    int // a receive has kept the pause by a job of another member
	Passed    int // a follow-up job has passed the limit of its queue
}

func (c LimiterCases) counts() []caseCount {
	return []caseCount{
		{"receives that reached the leases of a limiter (I42)", c.AtLeases},
		{"groups that passed to another member (I42)", c.Handovers},
		{"limiters at their rate (I42)", c.AtRate},
		{"receives in the pause of another member (I42)", c.Paused},
		{"follow-up jobs that passed a full queue (I43)", c.Passed},
	}
}

// AddLimiter records a limiter at the end of a round.
func (h *History) AddLimiter(l *Limiter) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.limiters = append(h.limiters, l)
}

// checkLimiters checks that the members keep their limits together (I42), and that their work ends (I43).
func (c *check) checkLimiters() {
	for _, l := range c.h.limiters {
		c.checkLimiter(l)
	}
}

func (c *check) checkLimiter(l *Limiter) {
	delivering := slices.DeleteFunc(slices.Clone(l.Receives), func(r *MemberReceive) bool { return len(r.Jobs) == 0 })
	slices.SortFunc(delivering, func(a, b *MemberReceive) int { return a.End.Compare(b.End) })
	c.checkSharedLeases(l, delivering)
	c.checkSharedRate(l, delivering)
	c.checkSharedPauses(l)
	c.checkLimitedWork(l, delivering)
}

// Cases counts the situations of a limiter so far.
func (l *Limiter) Cases() LimiterCases {
	var c check
	c.checkLimiter(l)
	return c.cases.Limiters
}

// holdsAt reports whether the jobs of a receive were certainly still leased at a time after its end.
func (r *MemberReceive) holdsAt(t time.Time) bool {
	return t.Before(r.Released) && t.Before(r.Start.Add(minDuration(r.Lease)))
}

// checkSharedLeases counts the certain leases at the end of each receive. The receives are sorted by their ends.
func (c *check) checkSharedLeases(l *Limiter, receives []*MemberReceive) {
	var holding []*MemberReceive
	lastMember := map[string]string{} // It maps each group to the member that delivered it last.
	for _, r := range receives {
		holding = slices.DeleteFunc(append(holding, r), func(o *MemberReceive) bool { return !o.holdsAt(r.End) })
		leased, ofGroup, members := 0, map[string]int{}, map[string]bool{}
		for _, o := range holding {
			leased, members[o.Queue] = leased+len(o.Jobs), true
			for _, job := range o.Jobs {
				ofGroup[job.Group]++
			}
		}
		if l.MaxLeased > 0 && leased > l.MaxLeased {
			c.add(SharedLeases, "the members of %s could lease %d jobs, but had %d after a receive %s", l.Name, l.MaxLeased, leased, r.Span)
		} else if leased == l.MaxLeased && len(members) > 1 {
			c.cases.Limiters.AtLeases++
		}
		for _, job := range r.Jobs {
			switch n, last := ofGroup[job.Group], lastMember[job.Group]; {
			case l.PerGroup == 0:
			case n > l.PerGroup:
				c.add(SharedLeases, "the members of %s could lease %d jobs of %s, but had %d after a receive %s", l.Name, l.PerGroup, job.Group, n, r.Span)
			case last != "" && last != r.Queue:
				c.cases.Limiters.Handovers++
			}
			lastMember[job.Group] = r.Queue
		}
	}
}

// checkSharedRate is checkGroupRate for the deliveries of all members.
func (c *check) checkSharedRate(l *Limiter, receives []*MemberReceive) {
	if l.PerPeriod == 0 {
		return
	}
	var exact, requests []Span
	for _, r := range receives {
		for _, job := range r.Jobs {
			requests = append(requests, r.Span)
			if !job.Delivered.IsZero() {
				exact = append(exact, Span{job.Delivered, job.Delivered})
			}
		}
	}
	const text = "the members of %s could have %d deliveries in %s, but had %d from %s by the clock of the %s"
	byCluster, period := mostWithin(exact, l.Period)
	byClients, during := mostWithin(requests, minDuration(l.Period))
	switch {
	case byCluster > l.PerPeriod:
		c.add(SharedRate, text, l.Name, l.PerPeriod, l.Period, byCluster, period, "cluster")
	case byClients > l.PerPeriod:
		c.add(SharedRate, text, l.Name, l.PerPeriod, l.Period, byClients, during, "clients")
	case max(byCluster, byClients) == l.PerPeriod:
		c.cases.Limiters.AtRate++
	}
}

// checkSharedPauses checks the receives from all members that were certainly within a pause.
func (c *check) checkSharedPauses(l *Limiter) {
	for _, p := range l.Pauses {
		isPaused := func(job LimitedJob) bool { return p.Group == "" || job.Group == p.Group }
		for _, r := range l.Receives {
			switch {
			case !p.covers(r.Span):
			case slices.ContainsFunc(r.Jobs, isPaused):
				c.add(SharedPause, "a return %s to %s paused %s (group %q) for %s, but a receive %s from %s got %v",
					p.Span, p.Queue, l.Name, p.Group, p.Length, r.Span, r.Queue, r.Jobs)
			case r.Queue != p.Queue:
				c.cases.Limiters.Paused++
			}
		}
	}
}

func (c *check) checkLimitedWork(l *Limiter, receives []*MemberReceive) {
	c.cases.Limiters.Passed += l.Passed
	delivered := map[string]bool{}
	for _, r := range receives {
		for _, job := range r.Jobs {
			delivered[job.Body] = true
		}
	}
	missing := slices.DeleteFunc(slices.Clone(l.Accepted), func(job string) bool { return delivered[job] })
	switch {
	case l.Rejected > 0:
		c.add(SlotBlocked, "a full queue has rejected %d follow-up jobs of the members of %s", l.Rejected, l.Name)
	case !l.Drained:
		c.add(LimiterStuck, "the members of %s are not empty, and have never delivered %d of %d jobs", l.Name, len(missing), len(l.Accepted))
	case len(missing) > 0:
		c.add(LimiterLost, "the members of %s are empty, but have never delivered the jobs %v", l.Name, missing)
	}
}
