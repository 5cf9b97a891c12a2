package cluster

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

const (
	// heavyPublishBytes counts the copies. Fewer take about as long as a full batch for a plain queue, which has no pause either.
	heavyPublishBytes   = 4 << 20
	longestPublishPause = 2 * time.Second
)

// publishPace lets a node have heavy publishes under way for at most half of the time.
//
// A publish of 64 KB to 100 subscribers is a small log entry, but writes 6.4 MB. If that takes 50 ms
// and the next one follows immediately, each send to another queue waits 50 ms. So the result waits
// for another 50 ms, in which the store also flushes. The publisher's node holds the result, and not
// the leader, because a merged command also carries the writes of other clients.
type publishPace struct {
	state        func() *fsm.FSM // returns nil until the node is a member
	proposeWhole func(context.Context, *fsmpb.Command) (*fsmpb.Result, error)

	mu             sync.Mutex
	counted, until time.Time // when the last publish was applied, and when its pause ends
}

// add counts a publish that has just been applied, and returns its pause. Concurrent ones share their time.
func (p *publishPace) add(began time.Time) time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	now := time.Now()
	busy := min(now.Sub(began), now.Sub(p.counted))
	pause := min(max(0, p.until.Sub(now.Add(-busy)))+busy, longestPublishPause)
	p.counted, p.until = now, now.Add(pause)
	return pause
}

// pauseAfter returns how long the result of a command waits. It leaves time to respond.
func (p *publishPace) pauseAfter(c *fsmpb.Command, began, deadline time.Time) time.Duration {
	if f := p.state(); f == nil || f.PublishedBytes(c) < heavyPublishBytes {
		return 0
	}
	return min(p.add(began), time.Until(deadline)/6)
}

// sitOut waits for a pause, and for up to four times as long again while the store catches up.
// Other queues gain little while flushes take the CPUs and the disk.
func (p *publishPace) sitOut(pause time.Duration) {
	time.Sleep(pause / 2)
	for end := time.Now().Add(4 * pause); time.Now().Before(end) && p.state().StoreIsBusy(); {
		time.Sleep(5 * time.Millisecond)
	}
	time.Sleep(pause / 2)
}

// propose is proposeWhole with the pause. Commands without a deadline have no client.
func (p *publishPace) propose(ctx context.Context, c *fsmpb.Command) (*fsmpb.Result, error) {
	began := time.Now()
	result, err := p.proposeWhole(ctx, c)
	if deadline, ok := ctx.Deadline(); ok && err == nil {
		p.sitOut(p.pauseAfter(c, began, deadline))
	}
	return result, err
}

// paced returns a function that calls done after the pause for a part. After a renewal, a step or a
// rejected write, a worker still holds its job and could lose the lease, so such a part has no pause.
func (p *publishPace) paced(part *fsmpb.Part, deadline time.Time, done fsm.PartDone) fsm.PartDone {
	began := time.Now()
	return func(results []*fsmpb.OperationResult, doubt bool, err *errcode.Error) {
		c := &fsmpb.Command{Op: &fsmpb.Command_Merged{Merged: &fsmpb.Merged{Parts: []*fsmpb.Part{part}}}}
		if err == nil && !slices.ContainsFunc(part.Operations, changesLease) && !slices.ContainsFunc(results, isRejected) {
			if pause := p.pauseAfter(c, began, deadline); pause > 0 {
				go func() {
					p.sitOut(pause)
					done(results, doubt, nil)
				}()
				return
			}
		}
		done(results, doubt, err)
	}
}

func changesLease(o *fsmpb.Operation) bool { return o.Change != nil }

func isRejected(r *fsmpb.OperationResult) bool { return r.Error != nil }
