package stream

import (
	"context"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/fastqueue/fastqueue/cluster"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/httpd/internal/wire"
)

// poll is one long poll of a subscription.
type poll struct {
	ctx     context.Context
	cancel  context.CancelFunc
	most    int64 // the credit that the poll has reserved
	began   time.Time
	wait    time.Duration
	lowered bool          // the credit has fallen since the poll began. The stream's mutex guards it
	done    chan struct{} // closed after the receive; nil unless the poll can overlap another one

	outdated bool // it began before a pause. The stream's lock pushing guards it

	// The outcome of the receive.
	received *fsmpb.ReceiveResult
	lease    cluster.Lease
	err      error
}

// recentPolls is what a subscription has learned from its polls.
type recentPolls struct {
	limited  bool    // the queue limits its rate or its leases
	idle     bool    // the last poll got no job
	emptied  bool    // the last poll got all jobs that were ready
	busy     bool    // the last poll soon got jobs, and none was a last attempt
	sparse   bool    // the last job took so long to come that a poll with Ahead would end empty
	meanJobs float64 // a moving average of the jobs in a poll

	waitBegan time.Time // the start of the first poll after a job
}

func (r *recentPolls) add(p *poll) {
	jobs := p.received.GetDeliveries()
	if !r.idle || r.waitBegan.IsZero() {
		r.waitBegan = p.began
	}
	r.idle = len(jobs) == 0
	r.sparse = !r.idle && p.lease.Began.Sub(r.waitBegan) > aheadLife
	r.emptied = !p.received.GetLimited() && int64(len(jobs)) < p.most
	r.busy = !r.idle && time.Since(p.began) < busyPollTime && !slices.ContainsFunc(jobs, (*fsmpb.Delivery).GetConfirm)
	r.meanJobs += (float64(len(jobs)) - r.meanJobs) / 8
	if !r.idle {
		r.limited = p.received.GetLimited()
	}
}

// beginPoll reserves credit for a poll, or returns nil if none is free. Call receive and finishPoll next.
func (u *subscription) beginPoll(ctx context.Context, overlaps bool) *poll {
	u.st.mu.Lock()
	defer u.st.mu.Unlock()
	wanted, wait := u.credit-u.pushed, pollTime(u.recent.idle)
	ignoresAhead := u.recent.limited || u.recent.sparse && wanted > 0
	if left := time.Until(u.aheadUntil); !ignoresAhead && u.ahead > 0 && left > 0 {
		wanted, wait = wanted+u.ahead, min(wait, left)
	}
	free := wanted
	for _, other := range u.polls {
		free -= other.most
	}
	if free <= 0 {
		return nil
	}
	p := &poll{most: min(free, limits.MaxReceive), began: time.Now(), wait: wait}
	if overlaps { // never patient, because it must reach the leader before the other poll ends
		p.most = min(p.most, (wanted+1)/2)
		p.wait = min(wait, overlapWait)
		p.done = make(chan struct{})
	} else if u.recent.emptied {
		ctx = cluster.AfterEmptying(ctx)
	}
	p.ctx, p.cancel = context.WithCancel(cluster.WithLease(ctx, &p.lease))
	u.polls = append(u.polls, p)
	return p
}

// pollTime returns the length of a long poll. An idle subscription waits longer than a request can, and the node then saves memory at
// the cost of CPU time.
func pollTime(idle bool) time.Duration {
	if idle {
		return limits.MaxSubscriptionWait - rand.N(limits.MaxSubscriptionWait/4) // so that the polls of many workers do not end together
	}
	return limits.MaxWait
}

// receive waits for jobs, and stores the outcome in the poll.
func (u *subscription) receive(p *poll) {
	ctx, cancel := context.WithTimeout(p.ctx, p.wait+wire.RequestTime)
	defer cancel()
	result, err := u.st.caller.Receive(ctx, &fsmpb.Command{Op: &fsmpb.Command_ReceiveMessage{ReceiveMessage: &fsmpb.ReceiveMessage{
		Queue: u.queue, Max: uint32(p.most), Worker: u.worker, VisibilityTimeoutS: &u.visibility, Pushed: true,
		Tries: u.st.countsTries, Rollbacks: u.st.rollbacks,
	}}}, p.wait)
	p.received, p.err = withoutPurged(result.GetReceive()), err
}

// finishPoll pushes the jobs of a poll, or returns them to the queue, and frees the poll's credit.
func (u *subscription) finishPoll(ctx context.Context, p *poll) (err error) {
	defer u.removePoll(p)
	if p.err != nil {
		u.recent.busy = false
		if p.ctx.Err() != nil && ctx.Err() == nil { // a lower credit has ended it
			return nil
		}
		return p.err
	}
	u.recent.add(p)
	if !u.recent.idle {
		err = u.push(ctx, p)
	}
	if u.st.hub.Node.Draining() {
		u.st.end(errMove)
	}
	return err
}

func (u *subscription) removePoll(p *poll) {
	p.cancel()
	u.st.mu.Lock()
	defer u.st.mu.Unlock()
	u.polls = slices.DeleteFunc(u.polls, func(other *poll) bool { return other == p })
	p.received = nil // the runtime keeps stopped timers for a while, and their contexts point to p
}
