package load

import (
	"context"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/fastqueue/fastqueue/systemtest/torture/history"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

const (
	crowdSize       = 400                   // callers
	crowdPause      = time.Second           // maximum time between the steps of a crowd
	longestPatience = 30 * time.Millisecond // some requests take longer
)

// crowd is a group of callers that share a client. They call it at the same time, so the client
// sends their calls in batches.
type crowd struct {
	*worker
	callers []*worker
}

func newCrowd(w *worker) *crowd {
	c := &crowd{worker: w}
	for i := range crowdSize {
		caller := &worker{Load: w.Load, number: (w.number+1)*crowdSize + i, api: w.api, how: w.how, random: rand.New(rand.NewPCG(w.random.Uint64(), 0))}
		if i%10 == 0 {
			caller.patience = longestPatience
		}
		c.callers = append(c.callers, caller)
	}
	return c
}

// step receives messages, lets a caller handle each of them, and lets others send new ones.
func (c *crowd) step(ctx context.Context) {
	nodes.Pause(ctx, c.upTo(crowdPause))
	queue, lease := c.chooseQueue()
	got := c.receive(ctx, queue, receiveOptions{max: 1 + c.random.IntN(crowdSize/2), lease: lease})
	c.random.Shuffle(crowdSize, func(i, j int) { c.callers[i], c.callers[j] = c.callers[j], c.callers[i] })
	var calls sync.WaitGroup
	for i, d := range got {
		calls.Go(func() { c.callers[i].handle(ctx, d) })
	}
	for _, caller := range c.callers[len(got) : len(got)+1+c.random.IntN(crowdSize/2)] {
		calls.Go(func() { caller.sendAny(ctx, queue) })
	}
	calls.Wait()
}

// handle deletes, returns or abandons a message.
func (w *worker) handle(ctx context.Context, d *history.Delivery) {
	w.tryOldReceipts(ctx, []*history.Delivery{d})
	switch w.random.IntN(10) {
	case 0:
		w.letExpire([]*history.Delivery{d})
	case 1:
		w.changeAny(ctx, d)
	case 2:
		w.returnAny(ctx, d)
	default:
		w.delete(ctx, d)
	}
}

// sendAny sends one message, which is sometimes invalid or has an idempotency key.
func (w *worker) sendAny(ctx context.Context, queue string) {
	switch w.random.IntN(50) {
	case 0:
		w.sendInvalid(ctx, queue)
	case 1, 2:
		w.sendKeyed(ctx, queue)
	default:
		w.send(ctx, queue, 0)
	}
}
