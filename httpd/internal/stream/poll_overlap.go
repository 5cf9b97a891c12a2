package stream

import (
	"context"
	"time"

	"github.com/fastqueue/fastqueue/cluster"
	"github.com/fastqueue/fastqueue/fsm/errcode"
)

// A poll that gets a job is away from the leader for a commit and a round trip. With 2 ms between
// the nodes that is 5 ms, so at 150 jobs a second most jobs would wait for the next poll. A busy
// subscription therefore divides its credit between two polls (docs/decisions/long-polls.md).
const (
	// busyPollTime is how soon the polls of a busy subscription get jobs. All polls of a queue wait
	// in one line, so its workers agree on this, however many polls each of them has.
	busyPollTime = 50 * time.Millisecond
	// fullBatchJobs is the mean batch from which a second poll would only make batches smaller.
	fullBatchJobs = 8
	// overlapWait is the length of both polls, after which an idle subscription has only one again.
	overlapWait = 500 * time.Millisecond
	// pollSpacing separates the starts of two polls, so that they reach the leader in their order.
	pollSpacing = 500 * time.Microsecond
	// reorderWait is how long the jobs of the newer poll wait for those of the older one.
	reorderWait = 2 * time.Millisecond
)

// wantSecondPoll reports whether jobs come often, in small batches, and without a backlog or a limit.
func (r *recentPolls) wantSecondPoll() bool {
	return r.busy && r.emptied && r.meanJobs < fullBatchJobs
}

// shouldOverlap reports whether the subscription should have two polls. A worker with one slot
// never does, because it would notice if two jobs changed places.
func (u *subscription) shouldOverlap() bool {
	if u.slots == 1 || u.poolSlots == 1 || !u.recent.wantSecondPoll() {
		return false
	}
	node, ok := u.st.hub.Node.(interface{ IsDistant() bool })
	return ok && node.IsDistant() && !u.st.hub.Polls.IsHalfUsed()
}

// overlapPolls keeps two polls open as long as that helps. It returns when both have finished.
func (u *subscription) overlapPolls(ctx context.Context) (failure error) {
	if !u.st.hub.Polls.TryTake(u.st.caller.ID, 1) {
		return nil
	}
	defer u.st.hub.Polls.Release(u.st.caller.ID, 1)
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	for {
		retry := u.startPolls(ctx)
		if len(u.polls) == 0 {
			return failure
		}
		p := u.awaitPoll(retry)
		if p == nil {
			continue
		}
		err := u.finishPoll(ctx, p)
		oneMayFit := errcode.Has(p.err, errcode.LimitReached, cluster.CodeOverloaded)
		if err != nil && failure == nil && !oneMayFit {
			failure = err
			cancel()
		}
	}
}

// startPolls starts the missing polls. If it is too early for one, it returns when to try again.
func (u *subscription) startPolls(ctx context.Context) (retry <-chan time.Time) {
	for len(u.polls) < 2 && ctx.Err() == nil && u.shouldOverlap() {
		if len(u.polls) == 1 {
			if left := pollSpacing - time.Since(u.polls[0].began); left > 0 {
				return time.After(left)
			}
		}
		p := u.beginPoll(ctx, true)
		if p == nil {
			break
		}
		go func() {
			defer close(p.done)
			defer u.st.recover()
			u.receive(p)
		}()
	}
	return nil
}

// awaitPoll returns the next poll to finish, or nil if another poll may be able to start.
func (u *subscription) awaitPoll(retry <-chan time.Time) *poll {
	older := u.polls[0]
	if len(u.polls) == 1 {
		select {
		case <-older.done:
			return older
		case <-u.more:
		case <-retry:
		}
		return nil
	}
	newer := u.polls[1]
	select {
	case <-older.done:
	case <-newer.done:
		// The leader serves the older poll first, so its jobs are probably about to arrive.
		select {
		case <-older.done:
		case <-time.After(reorderWait):
		}
	}
	if !older.isDone() || newer.isDone() && newer.deadlineMs() < older.deadlineMs() {
		return newer
	}
	return older
}

func (p *poll) isDone() bool {
	select {
	case <-p.done:
		return true
	default:
		return false
	}
}

// deadlineMs returns the end of the poll's leases, which shows their order in the log. 0: it has none.
func (p *poll) deadlineMs() int64 {
	if jobs := p.received.GetDeliveries(); len(jobs) > 0 {
		return jobs[0].DeadlineMs
	}
	return 0
}
