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
	namedRequests = 12                     // of each client of a key, which last for several windows
	namedPause    = 600 * time.Millisecond // maximum time between them
)

// runNamedJobs sends, finds, cancels and finishes the jobs of one key through all nodes at the same time.
func (w *worker) runNamedJobs(ctx context.Context) {
	job := fmt.Sprintf("named-%d", w.bodies.Add(1))
	var users sync.WaitGroup
	for _, api := range w.oneNode { // without retries, which could cancel the next job with the key
		user := w.fork()
		user.api, user.receiver = api, nil
		users.Go(func() {
			for range namedRequests {
				nodes.Pause(ctx, user.upTo(namedPause))
				// Each unknown outcome multiplies the orders that the check must try.
				if ctx.Err() != nil || user.useNamedJob(ctx, job) == history.Unknown {
					return
				}
			}
		})
	}
	users.Wait()
}

// useNamedJob returns the outcome of a send or a cancel, and OK after other requests.
func (w *worker) useNamedJob(ctx context.Context, job string) history.Outcome {
	switch n := w.random.IntN(12); {
	case n < 5:
		s := w.newSend(namedQueue, time.Duration(w.random.IntN(4))*namedKeyWindow)
		if s.Job = job; n == 0 {
			s.IfExists = client.IfExistsIgnore
		}
		w.sent(s, w.trySend(ctx, w.api, s, client.WithoutIdempotencyKey()))
		return s.Outcome
	case n < 6:
		return w.cancel(ctx, namedQueue, job)
	case n < 10:
		w.lookUp(ctx, job)
	default:
		for _, d := range w.receive(ctx, namedQueue, receiveOptions{max: smallBatch, lease: shortLease}) {
			if w.random.IntN(2) == 0 {
				w.delete(ctx, d)
			}
		}
	}
	return history.OK
}

// lookUp peeks at the job that a key names.
func (w *worker) lookUp(ctx context.Context, job string) {
	var found client.Peeked
	span, err := w.request(ctx, func(ctx context.Context) (err error) {
		found, err = w.api.PeekOne(ctx, namedQueue, client.ByKey(job))
		return ignoreIf(hasCode(err, client.CodeMessageNotFound), err)
	})
	if outcome, _ := w.outcomeOf("peek by key", err, nil); outcome == history.OK {
		w.history.AddLookup(&history.Lookup{Span: span, Queue: namedQueue, Job: job, Body: found.Body})
	}
}
