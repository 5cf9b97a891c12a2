package cluster

import (
	"context"
	"sync"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// At low rates, the cost of a job is that of its log entries and frames. So a request that nobody waits for is patient: it travels
// with the next frame to the leader, and joins the next entry there. Deletes of workers and spare long polls can be patient.

// patientKey is the context key of patiently.
type patientKey struct{}

func patiently(ctx context.Context) context.Context {
	return context.WithValue(ctx, patientKey{}, true)
}

func isPatient(ctx context.Context) bool { return ctx.Value(patientKey{}) != nil }

// blocksNobody reports whether a part has only deletes that make no room for a waiting message or producer.
func (n *Node) blocksNobody(p *fsmpb.Part) bool {
	f := n.FSM()
	for _, o := range p.Operations {
		if f == nil || o.Delete == nil || len(o.FollowUps) > 0 || o.Queue != "" && !f.HasRoom(o.Queue) {
			return false
		}
	}
	return f.HasRoom(p.Queue)
}

// noMoreKey is the context key of AfterEmptying.
type noMoreKey struct{}

// AfterEmptying marks the long poll of a subscription whose last receive has got fewer jobs than it wanted.
func AfterEmptying(ctx context.Context) context.Context {
	return context.WithValue(ctx, noMoreKey{}, true)
}

func foundNoMore(ctx context.Context) bool { return ctx.Value(noMoreKey{}) != nil }

// ownPolls counts the long polls of this node's subscriptions.
type ownPolls struct {
	mu     sync.Mutex
	queues map[string]pollCount
}

type pollCount struct {
	open int
	held int // at most this many have not left the node
}

// begin counts a long poll, and reports whether it is spare: its queue was empty, and the leader has another one for the next job.
func (p *ownPolls) begin(queue string, wasEmpty bool) (isSpare bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.queues == nil {
		p.queues = map[string]pollCount{}
	}
	c := p.queues[queue]
	if isSpare = wasEmpty && c.open > c.held; isSpare {
		c.held++
	} else {
		c.held = 0 // this one takes them along
	}
	c.open++
	p.queues[queue] = c
	return isSpare
}

// end reports whether all remaining polls of the queue may be held.
func (p *ownPolls) end(queue string) (onlySpare bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	c := p.queues[queue]
	if c.open--; c.open == 0 {
		delete(p.queues, queue)
	} else {
		p.queues[queue] = c
	}
	return c.open > 0 && c.open <= c.held
}

// endPoll ends a long poll of a subscription. If that has got less than it wanted, its next poll takes the spare ones along. Otherwise
// there may be no next one, so they leave now.
func (n *Node) endPoll(c *fsmpb.ReceiveMessage, got *fsmpb.ReceiveResult) {
	pollsAgain := got != nil && len(got.Deliveries) < int(c.Max)
	if r := n.replica.Load(); n.polls.end(c.Queue) && !pollsAgain && r != nil {
		n.port.Flush(r.Leader())
	}
}
