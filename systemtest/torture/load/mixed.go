package load

import (
	"context"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/torture/history"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

// mixed sends or receives at random.
func (w *worker) mixed(ctx context.Context) {
	queue, lease := w.chooseQueue()
	switch n := w.random.IntN(20); {
	case n == 0 && w.random.IntN(5) == 0:
		w.send(ctx, expiringQueue, 0)
	case n < 7:
		w.send(ctx, queue, 0)
	case n < 8:
		w.send(ctx, queue, time.Duration(1+w.random.IntN(3))*time.Second)
	case n < 9 && queue == fifoQueue:
		w.sendOnce(ctx)
	case n < 9 && w.random.IntN(2) == 0:
		w.sendKeyed(ctx, queue)
	case n < 9:
		w.sendBatch(ctx, queue, w.batchSize())
	case n < 10 && w.random.IntN(10) == 0:
		w.retryDead(ctx, queue)
	case n < 10 && w.random.IntN(4) == 0:
		w.runTask(ctx)
	default:
		w.receiveSome(ctx, queue, lease)
	}
}

// chooseQueue returns a queue and its visibility timeout. It prefers the queue with long leases.
func (w *worker) chooseQueue() (queue string, lease time.Duration) {
	queue = []string{mainQueue, mainQueue, mainQueue, mainQueue, shortQueue, shortQueue, mortalQueue, lettersQueue, fairQueue, fifoQueue}[w.random.IntN(10)]
	return queue, leaseOf(queue)
}

// receiveSome receives messages and then deletes, returns or abandons them.
func (w *worker) receiveSome(ctx context.Context, queue string, lease time.Duration) {
	how := receiveOptions{max: w.batchSize(), lease: lease}
	switch w.random.IntN(4) {
	case 0:
		how.wait = time.Second
	case 1:
		how.own, how.lease = true, lease+time.Second
	}
	got := w.receive(ctx, queue, how)
	if len(got) == 0 {
		return
	}
	w.tryOldReceipts(ctx, got)
	if lease == shortLease && w.random.IntN(2) == 0 {
		w.letExpire(got)
		return
	}
	switch n := w.random.IntN(6); {
	case n == 0:
		if next := w.receive(ctx, queue, receiveOptions{max: how.max, lease: lease, done: got}); len(next) > 0 {
			w.deleteBatch(ctx, next)
		}
	case n == 1 || len(got) > smallBatch:
		w.deleteBatch(ctx, got)
	case n == 2:
		w.changeAny(ctx, got[0])
		for _, d := range got[1:] {
			w.delete(ctx, d)
		}
	case n == 3:
		for _, d := range got {
			w.returnAny(ctx, d)
		}
	case n == 4:
		for _, d := range got {
			w.deleteAndSend(ctx, d)
		}
	default:
		for _, d := range got {
			w.delete(ctx, d)
		}
	}
}

// letExpire abandons messages and remembers their receipts for tryOldReceipts.
func (w *worker) letExpire(deliveries []*history.Delivery) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, d := range deliveries {
		w.expired[d.MessageID] = d
	}
}

// tryOldReceipts uses the receipts of earlier deliveries, which the cluster must reject.
func (w *worker) tryOldReceipts(ctx context.Context, got []*history.Delivery) {
	for _, d := range got {
		w.mu.Lock()
		old := w.expired[d.MessageID]
		delete(w.expired, d.MessageID)
		w.mu.Unlock()
		switch {
		case old == nil:
		case w.random.IntN(3) == 0:
			w.change(ctx, old, Lease)
		default:
			w.delete(ctx, old)
		}
	}
}

// drain empties all queues in turn.
func (w *worker) drain(ctx context.Context) {
	for i := w.number; ctx.Err() == nil; i++ {
		queue, ok := w.fullQueue(i)
		if !ok {
			nodes.Pause(ctx, drainPause)
			continue
		}
		how := receiveOptions{max: client.MaxBatch, lease: Lease, own: true}
		if i%4 == 0 {
			how.wait = time.Second
		}
		if got := w.receive(ctx, queue, how); len(got) > 0 {
			w.deleteBatch(ctx, got)
		} else if w.number == 0 {
			w.retryDead(ctx, queue)
		}
	}
}

const drainPause = 10 * time.Millisecond

// fullQueue returns one of the queues that still contain messages.
func (l *Load) fullQueue(i int) (name string, ok bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.nonEmpty) == 0 {
		return "", false
	}
	return l.nonEmpty[i%len(l.nonEmpty)], true
}
