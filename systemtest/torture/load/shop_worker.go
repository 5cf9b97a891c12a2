package load

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/torture/history"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

const (
	chargeStep  = "charge"    // of an item; no retry may repeat it
	refundStep  = "refund"    // of the dead-letter handler
	apologyStep = "apologize" // of an order after its failed call, which only Redo then repeats
)

// shopWorker has the handlers of a shop.
type shopWorker struct {
	*stepWorker
	shop *shop
}

func (s *shop) handlers(steps *stepWorker) []client.Handler {
	w := shopWorker{steps, s}
	return []client.Handler{
		{Queue: s.queue(ordersQueue), Job: w.runOrder},
		{Queue: s.queue(parkedOrdersQueue), Job: w.runOrder},
		{Queue: s.queue(itemsQueue), Job: w.runItem},
		{Queue: s.queue(parkedItemsQueue), Job: w.runItem},
		{Queue: s.queue(handledItemsQueue), Job: w.runItem},
		{Queue: s.queue(movedItemsQueue), Job: w.moveItem},
		{Queue: s.queue(refundsQueue), Job: w.refundItem},
	}
}

// runOrder calls the items. A body has their queue and number, and whether the order apologizes.
func (w shopWorker) runOrder(ctx context.Context, d client.Delivery) error {
	w.beginRun(d)
	words := strings.Fields(d.Body)
	queue, apologizes := words[1], words[3] == "true"
	count, err := strconv.Atoi(words[2])
	if err != nil {
		return err
	}
	items := make([]client.Message, count)
	for i := range items {
		items[i].Body = fmt.Sprint(w.secret, " ", d.MessageID, " ", i, " ", queue)
		if queue == lateItemsQueue {
			w.history.AddChildEnd(d.MessageID, i, "dead: lease_expired", time.Now())
		}
	}
	w.mayDie()
	_, err = client.CallMany[string](ctx, d, callName, w.shop.queue(queue), items)
	if client.IsFailure(err) && apologizes {
		if _, err := client.Step(ctx, d, apologyStep, w.effect); err != nil {
			return err
		}
	}
	if err == nil {
		w.history.AddWorkflowEnd(d.MessageID)
	}
	return err
}

// effect is the function of a step that succeeds, unless its worker is killed.
func (w shopWorker) effect(context.Context) (string, error) {
	w.mayDie()
	return w.token(), nil
}

// beginItem records the delivery of an item. It returns the ID of the order, and what the delivery
// says about the item. A body has the order, the index and the queue to which the item was sent.
func (l *Load) beginItem(d client.Delivery) (order string, step history.ChildStep) {
	words := strings.Fields(d.Body)
	order, step.ID, step.Moved = words[1], d.MessageID, words[3] == movedItemsQueue
	step.Index, _ = strconv.Atoi(words[2]) // the check reports an outcome with a wrong index
	for _, e := range d.Steps {
		step.Revived = step.Revived || e.Voided != nil
		step.Undone = step.Undone || e.Name == refundStep
	}
	l.history.AddChild(order, d.MessageID)
	return order, step
}

// runItem saves a step, and can die of the next one. The first item of a new order always does.
func (w shopWorker) runItem(ctx context.Context, d client.Delivery) error {
	w.endIfKilled()
	order, step := w.beginItem(d)
	charge, err := client.Step(ctx, d, chargeStep, w.effect)
	if err != nil {
		return err
	}
	step.At, step.Value = time.Now(), charge
	w.history.AddChildStep(order, step)
	err = d.Do(ctx, "ship", func(context.Context) error {
		if step.Index == 0 && !w.hasRepeatedCall(order) || rand.IntN(5) == 0 {
			return client.GiveUp(errors.New(w.token()))
		}
		return nil
	})
	w.mayDie()
	if client.IsFailure(err) {
		w.history.AddChildEnd(order, step.Index, "dead: "+err.Error(), time.Now())
	} else if err == nil {
		w.history.AddChildEnd(order, step.Index, strconv.Quote(charge), time.Now())
		d.SetResult(strconv.Quote(charge))
	}
	return err
}

// moveItem moves an item as an operator does, so that it dies where its order has not sent it.
func (w shopWorker) moveItem(ctx context.Context, d client.Delivery) error {
	w.endIfKilled()
	move := client.ReturnOptions{Queue: w.shop.queue(itemsQueue)}
	_, err := w.api.Return(ctx, w.shop.queue(movedItemsQueue), client.ByID(d.MessageID), move)
	return client.RetryAfter(0, errors.Join(errPlanned, err)) // without effect after the move
}

// refundItem is the dead-letter handler. Neither its result nor its failure may reach the order.
func (w shopWorker) refundItem(ctx context.Context, d client.Delivery) error {
	w.endIfKilled()
	w.shop.refunded.Store(true)
	refund, err := client.Step(ctx, d, refundStep, w.effect)
	if err == nil && rand.IntN(2) == 0 {
		return client.GiveUp(errPlanned)
	}
	d.SetResult(strconv.Quote(refund))
	return err
}

// runLateItems makes the requests of a worker itself, because client.Work would renew the leases.
func (w *worker) runLateItems(ctx context.Context, s *shop) {
	queue := s.queue(lateItemsQueue)
	var items []client.Delivery
	_, err := w.poll(ctx, func(ctx context.Context) (err error) {
		items, err = w.api.Receive(ctx, queue, client.ReceiveOptions{
			Max: maxChildren, VisibilityTimeout: new(Lease), Wait: time.Second, History: true,
		})
		return err
	})
	w.outcomeOf("receive late items", err, nil)
	var all sync.WaitGroup
	for _, d := range items {
		other := w.fork()
		all.Go(func() { other.runLateItem(ctx, queue, d) })
	}
	all.Wait()
}

// runLateItem saves a step, and finishes the item after its death. The success races with the next
// run of the order, its retry and its repeated call. A revived item is finished in time.
func (w *worker) runLateItem(ctx context.Context, queue string, d client.Delivery) {
	succeeds := func(what string, request func(context.Context) error) bool {
		return w.confirms(ctx, what, messageCodes(), request)
	}
	order, step := w.beginItem(d)
	charge := client.StepOutcome{Name: chargeStep, Value: strconv.Quote(w.token())}
	saved := slices.IndexFunc(d.Steps, func(e client.StepEntry) bool { return e.Name == chargeStep })
	if saved >= 0 {
		charge.Value = d.Steps[saved].Value
	} else if !succeeds("save the step of a late item", func(ctx context.Context) error {
		return w.api.SaveStep(ctx, queue, d.ReceiptHandle, shortLease, charge)
	}) {
		return
	}
	step.At, step.Value = time.Now(), charge.Value
	w.history.AddChildStep(order, step)

	var item client.Peeked
	for isLeased := saved < 0; isLeased; isLeased = item.State == client.Leased {
		nodes.Pause(w.aborted, w.upTo(visitPause))
		if !succeeds("look at a late item", func(ctx context.Context) (err error) {
			item, err = w.api.PeekOne(ctx, queue, client.ByID(d.MessageID))
			return err
		}) {
			break
		}
	}
	w.history.AddChildEnd(order, step.Index, charge.Value, time.Now())
	finished := succeeds("finish a late item", func(ctx context.Context) error {
		return w.api.DeleteWithResult(ctx, queue, d.ReceiptHandle, charge.Value)
	})
	if finished && item.State == client.Dead {
		w.history.AddLateSuccess(order)
	}
}
