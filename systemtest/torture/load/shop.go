package load

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/torture/history"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

// An order is a job whose children, the items, save a step and then die. The order dies of them,
// and its owner retries it until it is done.

// The queues of a shop, without its prefix.
const (
	ordersQueue       = "orders"        // dead jobs stay here
	parkedOrdersQueue = "parked-orders" // dead jobs move to parkedQueue

	itemsQueue        = "items"         // dead jobs stay here
	parkedItemsQueue  = "parked-items"  // dead jobs move to parkedQueue
	handledItemsQueue = "handled-items" // dead jobs move to refundsQueue
	movedItemsQueue   = "moved-items"   // workers move the jobs to itemsQueue
	lateItemsQueue    = "late-items"    // the only lease expires before the worker finishes a job

	parkedQueue  = "parked"  // has no workers
	refundsQueue = "refunds" // has a dead-letter handler
)

// shop is a set of queues for orders and their items.
type shop struct {
	created  atomic.Bool
	refunded atomic.Bool // its dead-letter handler has received an item
}

func (s *shop) queue(name string) string { return "shop-" + name }

// withShop returns a step that only waits until the queues of a shop exist.
func withShop(s *shop, step func(context.Context)) func(context.Context) {
	return whenSet(&s.created, step)
}

// whenSet returns a step that only waits until a flag is set.
func whenSet(flag *atomic.Bool, step func(context.Context)) func(context.Context) {
	return func(ctx context.Context) {
		if flag.Load() {
			step(ctx)
		} else {
			nodes.Pause(ctx, resultPause)
		}
	}
}

// shopRoles returns the workers of a new shop.
func (l *Load) shopRoles() []role {
	s, owners := &shop{}, min(l.o.Steps, 1)
	return []role{
		{owners, func(w *worker) func(context.Context) {
			o := &shopOwner{owner: owner{worker: w}, shop: s}
			l.shopOwners = append(l.shopOwners, o)
			return o.step
		}},
		{2 * owners, func(w *worker) func(context.Context) {
			return withShop(s, func(ctx context.Context) { w.runSteps(ctx, true, s.handlers) })
		}},
		{owners, func(w *worker) func(context.Context) {
			return withShop(s, func(ctx context.Context) { w.runLateItems(ctx, s) })
		}},
	}
}

// shopOwner keeps one order open for each queue of items.
type shopOwner struct {
	owner
	shop *shop
	sent int
}

func (o *shopOwner) step(ctx context.Context) {
	if !o.shop.created.Load() && !o.createQueues(ctx) {
		nodes.Pause(ctx, time.Second)
		return
	}
	queues := []string{itemsQueue, parkedItemsQueue, handledItemsQueue, movedItemsQueue, lateItemsQueue}
	for _, queue := range queues {
		isOpen := slices.ContainsFunc(o.open, func(f *flow) bool { return f.childQueue == queue })
		if !isOpen && ctx.Err() == nil {
			o.sendOrder(ctx, queue)
		}
	}
	nodes.Pause(ctx, o.upTo(visitPause))
	o.retryDeadOrders(ctx)
}

// createQueues reports whether the queues now exist.
func (o *shopOwner) createQueues(ctx context.Context) bool {
	for _, name := range []string{
		parkedQueue, refundsQueue, ordersQueue, parkedOrdersQueue,
		itemsQueue, parkedItemsQueue, handledItemsQueue, movedItemsQueue, lateItemsQueue,
	} {
		settings := client.QueueSettings{
			MaxAttempts: 1_000, MaxLength: nodes.QueueLength,
			MaxRetryDelay: int64(maxRetryDelay.Seconds()),
		}
		switch name {
		case parkedOrdersQueue, parkedItemsQueue:
			settings.DeadLetterQueue = o.shop.queue(parkedQueue)
		case handledItemsQueue:
			settings.DeadLetterQueue = o.shop.queue(refundsQueue)
		case lateItemsQueue:
			settings.MaxAttempts = 1
		}
		_, err := o.request(ctx, func(ctx context.Context) error {
			return o.ensureQueue(ctx, o.shop.queue(name), settings)
		})
		if outcome, _ := o.outcomeOf("create a queue for orders", err, nil); outcome != history.OK {
			return false
		}
	}
	o.shop.created.Store(true)
	return true
}

// sendOrder sends an order. If the outcome is unknown, the order has no owner and stays dead.
func (o *shopOwner) sendOrder(ctx context.Context, childQueue string) {
	queue := o.shop.queue([]string{ordersQueue, parkedOrdersQueue}[o.random.IntN(2)])
	f := &flow{
		queue: queue, queues: []string{queue, o.shop.queue(parkedQueue)}, childQueue: childQueue,
	}
	apologizes := o.sent%3 == 0
	body := fmt.Sprintf("%s %s %d %t", o.secret, childQueue, 1+o.random.IntN(maxChildren), apologizes)
	_, err := o.request(ctx, func(ctx context.Context) error {
		sent, err := o.api.Send(ctx, queue, client.Message{Body: body, Keep: queueKeep})
		f.id = sent.MessageID
		return err
	})
	if outcome, _ := o.outcomeOf("send an order", err, nil); outcome == history.OK {
		o.sent++
		o.open = append(o.open, f)
		o.history.AddParent(f.id, history.Parent{Handled: childQueue == handledItemsQueue})
	}
}

// retryDeadOrders also forgets the orders that are done.
func (o *shopOwner) retryDeadOrders(ctx context.Context) {
	for _, f := range o.open {
		if ctx.Err() != nil || !o.visit(ctx, f) {
			continue
		}
		if f.last.State != client.Dead && f.queue != o.shop.queue(parkedQueue) {
			continue
		}
		if f.childQueue == handledItemsQueue && !o.shop.refunded.Load() {
			continue // later retries race with the handler, but even a short round needs it to win once
		}
		// After a late success, the call may have no failed child left that Redo could name.
		if !needsRedo(f.last) || !o.returnJob(ctx, f, "", callName) {
			o.returnJob(ctx, f, "")
		}
	}
	o.open = slices.DeleteFunc(o.open, func(f *flow) bool { return f.last.State == client.Done })
}

// needsRedo reports whether a plain retry would not repeat the call of a dead order.
func needsRedo(order client.Peeked) bool {
	if n := len(order.Failures); n > 0 && strings.Contains(order.Failures[n-1].Error, "--redo") {
		return true
	}
	isApology := func(e client.StepEntry) bool { return e.Name == apologyStep }
	return slices.ContainsFunc(order.Steps, isApology)
}

// finish retries the open orders until they are done. Only the end of an order counts as progress,
// because a broken one can die again and again.
func (o *shopOwner) finish(ctx context.Context) {
	changed := time.Now()
	for len(o.open) > 0 && time.Since(changed) < stuckAfter && ctx.Err() == nil {
		before := len(o.open)
		o.retryDeadOrders(ctx)
		if len(o.open) < before {
			changed = time.Now()
		}
		nodes.Pause(ctx, resultPause)
	}
	o.reportStuck(ctx)
}
