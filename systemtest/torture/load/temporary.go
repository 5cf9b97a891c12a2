package load

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/torture/history"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

const (
	tenantPause = 2 * time.Second      // maximum time between two requests of a tenant
	tenantLease = 2 * history.IdleTime // outlasts the idle time, also after a slow receive
	// abandonedLimit is how long a healthy cluster can keep an abandoned queue. After a node was down, it adds a minute.
	abandonedLimit = 2 * time.Minute
)

// tenant is the only consumer of a temporary queue. It creates another one when that is gone.
type tenant struct {
	*worker
	life    *history.Temporary // nil before the first queue
	consume func(context.Context)
	leaves  bool
}

// newTenant returns a consumer that stays. Each kind shows the cluster in only one way that it is alive.
func (w *worker) newTenant() *tenant {
	t := &tenant{worker: w}
	switch kind := w.number % 4; {
	case kind == 0:
		t.consume = t.holdLease
	case kind == 1:
		t.consume = func(ctx context.Context) { t.receiveOnce(ctx, time.Second) }
	case kind == 2 && w.o.Streams:
		t.consume = t.stayConnected
	default:
		t.consume = func(ctx context.Context) { t.receiveOnce(ctx, 0) }
	}
	w.tenants = append(w.tenants, t)
	return t
}

// newLeaver returns a consumer that abandons its queue with a subscription, messages and often a lease.
func (w *worker) newLeaver() *tenant {
	t := &tenant{worker: w, leaves: true}
	t.consume = func(ctx context.Context) {
		if len(t.life.Uses) == 1 {
			nodes.Pause(ctx, tenantPause)
			t.receiveOnce(ctx, 0)
		}
	}
	w.tenants = append(w.tenants, t)
	return t
}

func (l *Load) newTemporary(queue string, created history.Span) *history.Temporary {
	life := &history.Temporary{Queue: queue, Uses: []history.Use{{Span: created}}}
	l.history.AddTemporary(life)
	return life
}

func used(life *history.Temporary, u history.Use) {
	if life.Gone.IsZero() {
		life.Uses = append(life.Uses, u)
	}
}

// unlessGone returns err, unless it says that the queue is gone. Then it records that.
func unlessGone(life *history.Temporary, err error) error {
	missing := hasCode(err, client.CodeQueueNotFound)
	if missing && life.Gone.IsZero() {
		life.Gone = time.Now()
	}
	return ignoreIf(missing, err)
}

func (t *tenant) hasQueue() bool { return t.life != nil && t.life.Gone.IsZero() }

func (t *tenant) step(ctx context.Context) {
	if !t.hasQueue() {
		name, settings := fmt.Sprint("temporary-", t.bodies.Add(1)), leasing()
		if settings.DeleteWhenIdle = int64(history.IdleTime.Seconds()); t.leaves {
			settings.Topics, settings.MaxLength = []string{newsTopic}, narrowLength // it must not block the topic
		}
		created, _, ok := t.insist("create a temporary queue", ensureQueue(name, settings))
		if !ok {
			return
		}
		t.life = t.newTemporary(name, created)
		t.life.Left = t.leaves
	}
	t.consume(ctx)
	t.look(ctx)
	nodes.Pause(ctx, t.upTo(tenantPause))
}

// look reads the queue, which does not count as a use.
func (t *tenant) look(ctx context.Context) {
	span, err := t.poll(ctx, func(ctx context.Context) error {
		_, err := t.api.Queue(ctx, t.life.Queue)
		return unlessGone(t.life, err)
	})
	if t.outcomeOf("read a temporary queue", err, nil); err == nil && t.hasQueue() {
		t.life.Seen = span.Start
	}
}

func (t *tenant) receiveOnce(ctx context.Context, wait time.Duration) {
	t.lease(ctx, client.ReceiveOptions{Wait: wait, VisibilityTimeout: new(shortLease)})
}

// lease receives, and reports whether the queue was empty.
func (t *tenant) lease(ctx context.Context, o client.ReceiveOptions) (empty bool) {
	var got []client.Delivery
	span, err := t.poll(ctx, func(ctx context.Context) (err error) {
		got, err = t.api.Receive(ctx, t.life.Queue, o)
		return unlessGone(t.life, err)
	})
	if t.outcomeOf("receive from a temporary queue", err, nil); err != nil {
		return false
	}
	used(t.life, history.Use{Span: span, Lease: time.Duration(len(got)) * *o.VisibilityTimeout})
	return len(got) == 0
}

// holdLease leases a message, and does not receive again before that lease is over.
func (t *tenant) holdLease(ctx context.Context) {
	if last := t.life.Uses[len(t.life.Uses)-1]; time.Since(last.Start) < last.Lease {
		return
	}
	if t.lease(ctx, client.ReceiveOptions{VisibilityTimeout: new(tenantLease)}) {
		_, err := t.request(ctx, func(ctx context.Context) error {
			_, err := t.api.Send(ctx, t.life.Queue, client.Message{Body: t.secret})
			return unlessGone(t.life, err)
		})
		t.outcomeOf("send to a temporary queue", err, nil)
	}
}

// stayConnected is a worker without a free slot, until its stream breaks. It has neither a long poll nor a lease.
func (t *tenant) stayConnected(ctx context.Context) {
	u, err := t.subscribe(ctx, t.anyNode(), t.life.Queue)
	if err != nil {
		return
	}
	defer u.close()
	for ctx.Err() == nil && t.hasQueue() {
		start := time.Now()
		if rejected, ended := u.ask(ctx, "Heartbeat", object{}); rejected != nil || ended != nil {
			return
		}
		used(t.life, history.Use{Span: history.Span{Start: start, End: time.Now()}})
		t.look(ctx)
		nodes.Pause(ctx, heartbeatAfter)
	}
}

// finishTenants waits until the abandoned queues are deleted, after the workers have stopped. The other tenants go on
// in the meantime. So their queues face a whole idle time under one leader, however often the faults have changed it.
func (l *Load) finishTenants(ctx context.Context) {
	var staying, leaving sync.WaitGroup
	defer staying.Wait()
	working, stop := context.WithCancel(ctx)
	defer stop()
	for _, t := range l.tenants {
		switch {
		case t.life == nil: // it has no queue yet
		case t.leaves:
			leaving.Go(func() { t.awaitDeletion(ctx) })
		default:
			staying.Go(func() {
				for working.Err() == nil && l.aborted.Err() == nil {
					t.step(working)
				}
				t.look(ctx)
			})
		}
	}
	leaving.Wait()
}

func (t *tenant) awaitDeletion(ctx context.Context) {
	if t.o.Short {
		t.life = nil // a new queue is deleted sooner
	}
	began := time.Now()
	for t.step(ctx); t.hasQueue() && ctx.Err() == nil && t.aborted.Err() == nil; t.step(ctx) {
		if t.life.Seen.Sub(began) > abandonedLimit {
			t.life.Stuck = true
			return
		}
	}
}
