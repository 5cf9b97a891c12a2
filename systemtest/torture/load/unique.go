package load

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/torture/history"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

const (
	jobRequests = 8                      // of each client of a unique job; more would take too long to check
	jobPause    = 200 * time.Millisecond // maximum time between them
)

// runUniqueJob sends, cancels and finishes a unique job through all nodes at the same time.
func (w *worker) runUniqueJob(ctx context.Context) {
	job := fmt.Sprintf("job-%d", w.bodies.Add(1))
	var users sync.WaitGroup
	for _, api := range w.oneNode { // without retries, which could cancel the next message with the key
		user := &worker{Load: w.Load, number: w.number, api: api, random: rand.New(rand.NewPCG(w.random.Uint64(), 0))}
		users.Go(func() {
			for range jobRequests {
				nodes.Pause(ctx, user.upTo(jobPause))
				user.useJob(ctx, job)
			}
		})
	}
	users.Wait()
}

func (w *worker) useJob(ctx context.Context, job string) {
	switch w.random.IntN(4) {
	case 0, 1:
		s := w.newSend(uniqueQueue, 0)
		s.Job = job
		w.sent(s, w.trySend(ctx, w.api, s, client.WithoutIdempotencyKey()))
	case 2:
		w.cancel(ctx, uniqueQueue, job)
	default:
		for _, d := range w.receive(ctx, uniqueQueue, receiveOptions{max: smallBatch, lease: shortLease}) {
			if w.random.IntN(4) > 0 {
				w.delete(ctx, d)
			}
		}
	}
}

// cancel deletes the job that a key names.
func (w *worker) cancel(ctx context.Context, queue, job string) history.Outcome {
	x := &history.Cancel{Queue: queue, Job: job}
	var err error
	x.Span, err = w.request(ctx, func(ctx context.Context) error { return w.api.Cancel(ctx, queue, client.ByKey(job)) })
	x.Outcome, x.Code = w.outcomeOf("cancel", err, messageCodes())
	w.history.AddCancel(x)
	return x.Outcome
}
