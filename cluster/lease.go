package cluster

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"google.golang.org/protobuf/proto"

	"github.com/fastqueue/fastqueue/cluster/clusterpb"
	"github.com/fastqueue/fastqueue/cluster/replica"
	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// maxLeaseExtra limits the time that a slow cluster adds to short leases.
const maxLeaseExtra = 10 * time.Second

// Lease says how long the messages of a receive belong to their consumer, by the clock of this machine.
type Lease struct {
	Began  time.Time     // at the earliest
	Length time.Duration // 0: there is no lease
}

// Age returns the time since the start. It also asks the wall clock, because the monotonic one stops while a machine sleeps.
func (l Lease) Age() time.Duration {
	if l.Length == 0 {
		return 0
	}
	now := time.Now()
	return max(0, now.Sub(l.Began), now.Round(0).Sub(l.Began))
}

// IsHalfOver reports whether it is too late to give the messages to their consumer.
func (l Lease) IsHalfOver() bool { return l.Age() > l.Length/2 }

// leaseKey is the context key of WithLease.
type leaseKey struct{}

// WithLease makes Receive store the lease of its messages, for a caller that may have to wait before it passes them on.
// It stores none if they must be passed on at any age.
func WithLease(ctx context.Context, into *Lease) context.Context {
	return context.WithValue(ctx, leaseKey{}, into)
}

// lateness describes the latest receive whose lease was half over when it reached this node.
type lateness struct {
	allowed time.Duration // half of its lease
	extra   time.Duration // its delay in whole seconds, if the receive before it was late, too
}

// leaseGuard keeps messages with little of their lease left from reaching consumers, and returns
// undelivered messages to their queues.
type leaseGuard struct {
	state       func() *fsm.FSM
	receiveOnce func(context.Context, *fsmpb.Command, time.Duration) (*fsmpb.Result, Lease, error)
	propose     func(context.Context, *fsmpb.Command) (*fsmpb.Result, error)
	log         hclog.Logger
	failures    *LogLimit

	late atomic.Pointer[lateness] // nil: receives arrive in time
}

// receive returns only messages that have at least half of their lease left, and lastAttempts. It returns others to the queue, and
// receives again. Receives with deletes must not wait.
func (g *leaseGuard) receive(ctx context.Context, c *fsmpb.Command, wait time.Duration) (*fsmpb.Result, error) {
	return g.receiveAfter(ctx, c, wait, g.late.Load())
}

// receiveAfter is receive after one that was late. late can be nil.
func (g *leaseGuard) receiveAfter(ctx context.Context, c *fsmpb.Command, wait time.Duration, late *lateness) (*fsmpb.Result, error) {
	began := time.Now()
	longer, extra := g.lengthen(c, late)
	result, lease, err := g.receiveOnce(ctx, longer, wait)
	if err != nil || lease.Length == 0 {
		return result, err
	}
	delay, received := lease.Age(), result.GetReceive()
	last := g.lastAttempts(c.GetReceiveMessage(), received)
	if lease = (Lease{lease.Began.Add(extra), lease.Length - extra}); !lease.IsHalfOver() {
		if latest := g.late.Load(); latest != nil && delay <= latest.allowed {
			g.late.Store(nil)
		}
		if into, ok := ctx.Value(leaseKey{}).(*Lease); ok && len(last) == 0 {
			*into = lease
		}
		return result, nil
	}
	if len(last) > 0 {
		others := slices.DeleteFunc(slices.Clone(received.Deliveries), func(d *fsmpb.Delivery) bool { return slices.Contains(last, d) })
		if received.Deliveries = last; len(others) > 0 {
			g.returnMessages(&fsmpb.ReceiveResult{Queue: received.Queue, Repeatable: received.Repeatable, Deliveries: others})
		}
		return result, nil
	}
	next := &lateness{allowed: lease.Length / 2}
	if late != nil {
		next.extra = min(delay.Truncate(time.Second)+time.Second, maxLeaseExtra)
	}
	g.late.Store(next)
	g.failures.Log(g.log.Warn, "messages return to their queue, because half of their lease was over when they reached this node",
		"request_id", requestID(ctx), "queue", c.GetReceiveMessage().GetQueue(), "seconds", delay.Seconds())
	return g.receiveAgain(ctx, c, received, wait-time.Since(began), next)
}

// receiveAgain returns the messages of a receive to their queue, and repeats the receive without
// its deletes.
func (g *leaseGuard) receiveAgain(
	ctx context.Context, c *fsmpb.Command, received *fsmpb.ReceiveResult, wait time.Duration, late *lateness,
) (*fsmpb.Result, error) {
	began := time.Now()
	select {
	case <-g.returnMessages(received):
	case <-ctx.Done():
	}
	again, err := g.receiveAfter(ctx, withoutDeletes(c), wait-time.Since(began), late)
	if deleted := received.DeleteErrors; len(deleted) > 0 {
		if err != nil {
			again = nil
		}
		return withDeleted(deleted, again), nil
	}
	if e, ok := errors.AsType[*errcode.Error](err); ok && again == nil {
		err = orUnknown(e, true) // the return may have failed, too
	}
	return again, err
}

// lastAttempts returns the messages that die when their lease expires. Their consumer gets them however late they are, because no other
// one will. A pushed job does not die before its worker has confirmed it.
func (g *leaseGuard) lastAttempts(c *fsmpb.ReceiveMessage, received *fsmpb.ReceiveResult) (last []*fsmpb.Delivery) {
	if c.Pushed {
		return nil
	}
	limit := g.state().MaxAttempts(c.Queue)
	for _, d := range received.Deliveries {
		if limit > 0 && d.Count >= limit {
			last = append(last, d)
		}
	}
	return last
}

// lengthen adds the delay of a slow cluster to a lease that would otherwise never arrive in time.
func (g *leaseGuard) lengthen(c *fsmpb.Command, late *lateness) (longer *fsmpb.Command, extra time.Duration) {
	if late == nil {
		return c, 0
	}
	length := g.leaseLength(c.GetReceiveMessage())
	if length == 0 || length >= 2*late.extra {
		return c, 0
	}
	longer = proto.CloneOf(c)
	longer.GetReceiveMessage().VisibilityTimeoutS = new(uint32((length + late.extra) / time.Second))
	return longer, late.extra
}

func (g *leaseGuard) leaseLength(c *fsmpb.ReceiveMessage) time.Duration {
	if c.VisibilityTimeoutS != nil {
		return time.Duration(*c.VisibilityTimeoutS) * time.Second
	}
	return g.state().VisibilityTimeout(c.Queue)
}

// firstDeadline returns the cluster's time at which the first lease expires, or 0 without messages.
func firstDeadline(result *fsmpb.Result) (ms int64) {
	for _, d := range result.GetReceive().GetDeliveries() {
		if ms == 0 || d.DeadlineMs < ms {
			ms = d.DeadlineMs
		}
	}
	return ms
}

// measureLease runs on the leader, for a request that has arrived at a time. It returns nil without messages.
func (g *leaseGuard) measureLease(l *replica.Leadership, c *fsmpb.ReceiveMessage, result *fsmpb.Result, arrived time.Time) *clusterpb.Lease {
	deadline := firstDeadline(result)
	if deadline == 0 {
		return nil
	}
	held := time.Since(arrived).Milliseconds() // before l.Now, so that a stall between them shortens the lease
	return &clusterpb.Lease{LengthMs: g.leaseLength(c).Milliseconds(), ExpiresMs: held + deadline - l.Now()}
}

// leaseOf returns the lease of a response, whose request began at a time.
func leaseOf(resp *clusterpb.Response, began time.Time) Lease {
	m := resp.GetLease()
	if m == nil {
		return Lease{}
	}
	return Lease{began.Add(time.Duration(m.ExpiresMs-m.LengthMs) * time.Millisecond), time.Duration(m.LengthMs) * time.Millisecond}
}

// returnUndelivered returns the messages of a response whose client has disconnected.
func (g *leaseGuard) returnUndelivered(_ string, resp *clusterpb.Response) {
	if received := resp.GetReceive().GetReceive(); len(received.GetDeliveries()) > 0 {
		g.returnMessages(received)
	}
}

// returnMessages makes messages that no consumer has seen ready again. It does not block, and closes the channel at the end.
func (g *leaseGuard) returnMessages(received *fsmpb.ReceiveResult) <-chan struct{} {
	done, command, count := make(chan struct{}), fsm.Undelivered(received), len(received.Deliveries)
	received.Deliveries = nil // frees the contents
	go func() {
		defer close(done)
		ctx, cancel := context.WithTimeout(context.Background(), backgroundTimeout)
		defer cancel()
		if _, err := g.propose(ctx, command); err != nil {
			g.log.Warn("cannot return undelivered messages; their leases will expire", "messages", count, "error", err)
		}
	}()
	return done
}
