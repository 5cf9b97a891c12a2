package load

import (
	"context"
	"fmt"
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/torture/history"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

// A purchase is an order that charges with OnRollback, and ships with Commit (I40).

const (
	purchasesQueue     = "purchases"
	servicesQueue      = "purchase-services" // has the children that charge and ship
	compensationsQueue = "purchase-refunds"  // has no workers
)

// The plan of a purchase says what goes wrong, so that even a short round has each outcome.
const (
	planSmooth      = "smooth"
	planRaced       = "raced"       // a stop arrives at any moment of a run
	planWithdrawn   = "withdrawn"   // it is stopped while it waits for its approval
	planUnapproved  = "unapproved"  // that wait times out
	planBankFails   = "bank-fails"  // the bank charges, and reports a failure
	planRefused     = "refused"     // the carrier says that it has not shipped
	planUnanswered  = "unanswered"  // the carrier ships, but its responses are lost
	planUnreachable = "unreachable" // the requests to the carrier are lost
	planAbandoned   = "abandoned"   // the handler returns before the commit, and the job stays dead
	planRecalled    = "recalled"    // the same, but the dead job is stopped
)

type purchaseKind struct {
	plan    string
	byCalls bool
}

type purchase struct {
	purchaseKind
	key   string
	id    string // empty until a send is confirmed
	last  client.Peeked
	ended bool
}

// purchaseOwner keeps one purchase of each kind open. Other workers only read created.
type purchaseOwner struct {
	*worker
	created atomic.Bool // the queues exist
	open    map[purchaseKind]*purchase
}

func (l *Load) purchaseRoles() []role {
	o, n := &l.purchaseOwner, min(l.o.Steps, 1)
	return []role{
		{n, func(w *worker) func(context.Context) {
			o.worker, o.open = w, map[purchaseKind]*purchase{}
			return o.step
		}},
		{2 * n, func(w *worker) func(context.Context) {
			return whenSet(&o.created, func(ctx context.Context) { w.runSteps(ctx, true, purchaseHandlers) })
		}},
	}
}

func (o *purchaseOwner) step(ctx context.Context) {
	if !o.created.Load() && !o.createQueues(ctx) {
		nodes.Pause(ctx, time.Second)
		return
	}
	for _, plan := range []string{
		planSmooth, planRaced, planWithdrawn, planUnapproved, planBankFails,
		planRefused, planUnanswered, planUnreachable, planAbandoned, planRecalled,
	} {
		for _, kind := range []purchaseKind{{plan, false}, {plan, true}} {
			if o.open[kind] == nil {
				o.open[kind] = &purchase{purchaseKind: kind, key: fmt.Sprint("purchase-", o.bodies.Add(1))}
			}
		}
	}
	o.visitAll(ctx)
}

// createQueues reports whether the queues now exist.
func (o *purchaseOwner) createQueues(ctx context.Context) bool {
	settings := client.QueueSettings{
		MaxAttempts: 1_000, MaxLength: nodes.QueueLength, MaxRetryDelay: 1,
	}
	for _, name := range []string{compensationsQueue, servicesQueue, purchasesQueue} {
		if !o.confirms(ctx, "create "+name, nil, func(ctx context.Context) error {
			return o.ensureQueue(ctx, name, settings)
		}) {
			return false
		}
	}
	o.created.Store(true)
	return true
}

// visitAll also forgets the purchases that have ended.
func (o *purchaseOwner) visitAll(ctx context.Context) {
	var visits sync.WaitGroup
	for _, p := range o.open {
		visitor := &purchaseOwner{worker: o.fork()}
		visits.Go(func() { p.ended = visitor.visit(ctx, p) })
	}
	visits.Wait()
	maps.DeleteFunc(o.open, func(_ purchaseKind, p *purchase) bool { return p.ended })
	nodes.Pause(ctx, o.upTo(visitPause))
}

func (o *purchaseOwner) visit(ctx context.Context, p *purchase) (ended bool) {
	if p.id == "" {
		o.place(ctx, p)
		return false
	}
	var job *client.Peeked
	if !o.confirms(ctx, "look at a purchase", nil, func(ctx context.Context) (err error) {
		job, err = peekFlow(ctx, o.anyClient(), &flow{id: p.id}, purchasesQueue)
		return err
	}) {
		return false
	}
	if job == nil || job.Finished != nil {
		return true
	}
	p.last = *job
	switch isDead := job.State == client.Dead; {
	case isDead && p.plan == planAbandoned:
		return true
	case isDead && job.Rollback != nil && job.Rollback.State == "committing":
		o.settleCommit(ctx, p)
	case isDead, p.plan == planWithdrawn && waitsFor(*job, client.KindSignal):
		o.withdraw(ctx, p, o.api.Stop)
	}
	return false
}

func (o *purchaseOwner) place(ctx context.Context, p *purchase) {
	m := client.Message{
		Body: fmt.Sprint(o.secret, " ", p.plan, " ", p.byCalls),
		Key:  p.key, IfExists: client.IfExistsOnce, Keep: queueKeep,
	}
	o.confirms(ctx, "send a purchase", nil, func(ctx context.Context) error {
		sent, err := o.api.Send(ctx, purchasesQueue, m, o.how...)
		if err == nil {
			p.id = sent.MessageID
		}
		return err
	})
}

// settleCommit does what an operator does after commit_unknown. Before that, the customer stops
// the order, which must not refund it.
func (o *purchaseOwner) settleCommit(ctx context.Context, p *purchase) {
	o.withdraw(ctx, p, o.api.Stop)
	known := o.history.UpdatePurchase(p.id, func(p *history.Purchase) {
		p.Inquired = p.Shipped || p.Plan != planUnanswered // kills must not spoil that plan
	})
	if known.Inquired && !known.Shipped {
		o.withdraw(ctx, p, o.allNodes.ForceStop)
		return
	}
	o.confirms(ctx, "retry a purchase", purchaseCodes(), func(ctx context.Context) error {
		_, err := o.api.Return(ctx, purchasesQueue, client.ByID(p.id), client.ReturnOptions{})
		return err
	})
}

// purchaseCodes are the errors of a request that an earlier one with an unknown outcome has overtaken.
func purchaseCodes() expected {
	return expected{client.CodeMessageNotFound: true, client.CodeBusy: true, client.CodeJobWaits: true}
}

type stopFunc func(context.Context, string, client.Ref, string, ...client.SendOption) (string, error)

func (o *purchaseOwner) withdraw(ctx context.Context, p *purchase, stop stopFunc) {
	o.history.UpdatePurchase(p.id, func(p *history.Purchase) { p.Stopped = true })
	o.confirms(ctx, "stop a purchase", purchaseCodes(), func(ctx context.Context) error {
		_, err := stop(ctx, purchasesQueue, client.ByID(p.id), "withdrawn")
		return err
	})
}

// finish runs all purchases to their end, and records their refunds.
func (o *purchaseOwner) finish(ctx context.Context) {
	if o.worker == nil {
		return
	}
	end := time.Now().Add(drainLimit)
	hasTime := func() bool { return ctx.Err() == nil && time.Now().Before(end) }
	for !o.created.Load() && hasTime() {
		o.step(ctx)
	}
	var workers sync.WaitGroup
	defer workers.Wait()
	working, stop := context.WithCancel(ctx)
	defer stop()
	w := o.fork()
	w.step = func(ctx context.Context) { w.runSteps(ctx, false, purchaseHandlers) }
	workers.Go(func() { w.work(working) })

	for len(o.open) > 0 && hasTime() {
		o.visitAll(ctx)
	}
	err := nodes.Until(ctx, drainLimit, "refunds are read", func() error { return o.readRefunds(ctx) })
	if ctx.Err() != nil {
		return
	}
	if err != nil {
		o.history.AddFinding(history.Unexpected, err.Error())
	}
	for _, p := range o.open {
		o.history.AddFinding(history.PurchaseStuck, fmt.Sprintf("%s %+v was still %s, with %+v and the failures %+v",
			p.id, p.purchaseKind, p.last.State, p.last.Rollback, p.last.Failures))
	}
}

// readRefunds records the sent and the held refunds. It can be repeated after an error.
func (o *purchaseOwner) readRefunds(ctx context.Context) error {
	refunds := map[string]int{}
	for m, err := range o.allNodes.Peek(ctx, compensationsQueue, client.Filter{}) {
		if err != nil {
			return err
		}
		id := purchaseOf(m.Body)
		refunds[id]++
		o.history.UpdatePurchase(id, func(p *history.Purchase) { p.Refunds = refunds[id] })
	}
	for m, err := range o.allNodes.Peek(ctx, purchasesQueue, client.Filter{}) {
		if err != nil {
			return err
		}
		isHeld := m.State == client.Dead && m.Rollback != nil && m.Rollback.Compensations > 0
		o.history.UpdatePurchase(m.MessageID, func(p *history.Purchase) { p.Held = isHeld })
	}
	return nil
}
