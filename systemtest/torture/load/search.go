package load

import (
	"context"
	"fmt"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/torture/history"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

const (
	labeledPrefix   = "labeled."
	labeledOrders   = labeledPrefix + "orders"
	labeledInvoices = labeledPrefix + "invoices" // gets follow-up jobs and moved jobs
	labeledArchive  = labeledPrefix + "archive"  // gets moved jobs, and has no index

	orderLabel   = "order"
	jobsPerOrder = 4
	eraseEvery   = 3 // orders
	orderPause   = 500 * time.Millisecond
)

// bookkeeper sends the jobs of orders, changes them, and notes each request in a ledger (I47).
type bookkeeper struct {
	*worker
	created bool
	ledgers []*history.Ledger
	byBody  map[string]*history.Ledger
	handled int // jobs so far
}

func customerOf(l *history.Ledger) string { return "buyer-" + l.Order }

func (b *bookkeeper) step(ctx context.Context) {
	if b.created = b.created || b.confirms(ctx, "create labeled queues", nil, b.create); !b.created {
		return
	}
	b.sendOrder(ctx)
	var received []client.Delivery
	b.confirms(ctx, "receive labeled jobs", nil, func(ctx context.Context) (err error) {
		received, err = b.allNodes.Receive(ctx, labeledOrders, client.ReceiveOptions{Max: smallBatch})
		return err
	})
	for _, d := range received {
		b.handle(ctx, d)
	}
	if len(b.ledgers)%eraseEvery == 0 {
		l := b.ledgers[b.random.IntN(len(b.ledgers))]
		l.Erase(b.confirms(ctx, "erase a customer", nil, func(ctx context.Context) error {
			_, err := b.allNodes.Erase(ctx, customerOf(l), labeledPrefix)
			return err
		}))
	}
	nodes.Pause(ctx, orderPause)
}

func (b *bookkeeper) create(ctx context.Context) error {
	const room, day = 1_000_000, 86_400 // no job is rejected, trimmed or expired
	for _, queue := range []string{labeledOrders, labeledInvoices, labeledArchive} {
		settings := client.QueueSettings{
			VisibilityTimeout: int64(Lease.Seconds()), MaxRetryDelay: 1,
			MaxLength: room, MaxFinished: room, KeepFinished: day,
		}
		if queue != labeledArchive {
			settings.Labels = []string{orderLabel, "group"}
		}
		if err := b.ensureQueue(ctx, queue, settings); err != nil {
			return err
		}
	}
	return nil
}

// write sends a request that stores a new job of an order, and adds that job to the ledger.
func (b *bookkeeper) write(
	ctx context.Context, l *history.Ledger, inherits bool, store func(ctx context.Context, body string) error,
) {
	body := fmt.Sprint(b.secret, " ", b.bodies.Add(1))
	_, err := b.request(ctx, func(ctx context.Context) error { return store(ctx, body) })
	outcome, _ := b.outcomeOf("store a labeled job", err, messageCodes())
	l.Add(body, outcome).Inherits = inherits
	b.byBody[body] = l
}

func (b *bookkeeper) sendOrder(ctx context.Context) {
	l := history.NewLedger(fmt.Sprint(len(b.ledgers)))
	b.ledgers = append(b.ledgers, l)
	labels := map[string]client.Attribute{orderLabel: client.StringAttribute(l.Order)}
	for range jobsPerOrder {
		b.write(ctx, l, false, func(ctx context.Context, body string) error {
			m := client.Message{Body: body, Group: customerOf(l), Attributes: labels}
			_, err := b.allNodes.Send(ctx, labeledOrders, m)
			return err
		})
	}
}

// handle finishes a job with a follow-up job, or lets it move, die or wait. These ends take turns.
func (b *bookkeeper) handle(ctx context.Context, d client.Delivery) {
	l := b.byBody[d.Body]
	returns := []client.ReturnOptions{
		{Queue: labeledInvoices}, {Queue: labeledArchive}, {Error: "planned", Dead: true}, {Delay: new(time.Hour)},
	}
	b.handled++
	turn := b.handled % (len(returns) + 1)
	if turn == len(returns) {
		b.write(ctx, l, true, func(ctx context.Context, body string) error {
			invoice := client.FollowUp{Queue: labeledInvoices, Message: client.Message{Body: body}}
			return b.allNodes.Delete(ctx, labeledOrders, d.ReceiptHandle, invoice)
		})
		return
	}
	isReturned := b.confirms(ctx, "return a labeled job", messageCodes(), func(ctx context.Context) error {
		_, err := b.allNodes.Return(ctx, labeledOrders, client.ByReceipt(d.ReceiptHandle), returns[turn])
		return err
	})
	l.Jobs[d.Body].Moved = isReturned && returns[turn].Queue != ""
}

// finish searches for each order, and counts the jobs of its customer.
func (b *bookkeeper) finish(ctx context.Context) {
	for _, l := range b.ledgers {
		err := nodes.Until(ctx, nodes.Timeout, "a search succeeds", func() error { return b.search(ctx, l) })
		if err != nil {
			b.history.AddFinding(history.SearchWrong, fmt.Sprintf("order %s: %v", l.Order, err))
			return
		}
		b.history.AddLedger(l)
	}
}

func (b *bookkeeper) search(ctx context.Context, l *history.Ledger) error {
	l.Found = nil
	byOrder := client.Filter{Attributes: map[string]client.Attribute{orderLabel: client.StringAttribute(l.Order)}}
	for job, err := range b.allNodes.Jobs(ctx, byOrder, labeledPrefix) {
		if err != nil {
			return err
		}
		l.Found = append(l.Found, job.Body)
	}
	counts, err := b.allNodes.Count(ctx, client.Filter{Group: customerOf(l)}, labeledPrefix)
	l.Count = int(counts.Total)
	return err
}
