package load

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/torture/history"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

// subscriber gets pushed jobs from one queue. It speaks the protocol of sdk/stream.md itself, because client.Work hides when it asks
// for jobs and what happens to their leases. It deletes and returns jobs with its Go client, so on another connection.
type subscriber struct {
	*worker
	queue string
	node  int // index of the node for the next connection
}

// subscribedQueues are the queues that subscribers take in turn.
var subscribedQueues = []string{pushedQueue, mainQueue, shortQueue, pushedQueue, mortalQueue, fairQueue, fifoQueue}

func newSubscriber(w *worker) *subscriber {
	return &subscriber{worker: w, queue: subscribedQueues[w.number%len(subscribedQueues)], node: w.number}
}

// step handles the jobs of one connection, until it breaks or the subscriber vanishes.
func (s *subscriber) step(ctx context.Context) {
	s.node++
	u, err := s.subscribe(ctx, s.nodes[s.node%len(s.nodes)], s.queue)
	if err == nil {
		err = s.handleJobs(ctx, u)
		u.close()
	}
	if _, rejected := errors.AsType[*client.Error](err); rejected {
		s.outcomeOf("subscribe", err, nil)
	}
	if err != nil {
		nodes.Pause(ctx, 5*pauseAfterFailure)
	}
}

// handleJobs returns nil when the subscriber vanishes: it holds jobs that have not begun, and says nothing.
func (s *subscriber) handleJobs(ctx context.Context, u *subscription) error {
	for {
		if u.isSatisfied() {
			s.awaitInterval(ctx)
			n := 1 + s.random.IntN(smallBatch)
			if s.queue == pushedQueue {
				s.sendBatch(ctx, s.queue, (n+1)/2) // the others come again
			}
			if err := u.grant(ctx, n); err != nil {
				return err
			}
		}
		got, err := u.next(ctx)
		if err != nil {
			return err
		}
		if len(got) == 0 && s.queue == pushedQueue {
			s.sendBatch(ctx, s.queue, smallBatch)
		}
		s.tryOldReceipts(ctx, got)
		for i, d := range got {
			if s.random.IntN(10) == 0 && s.queue != mainQueue || s.random.IntN(100) == 0 {
				s.letExpire(got[i:])
				return nil
			}
			if err := s.run(ctx, u, d); err != nil {
				return err
			}
		}
	}
}

// run returns a job that has not begun, or begins it. Then the job succeeds, fails or hangs.
func (s *subscriber) run(ctx context.Context, u *subscription, d *history.Delivery) error {
	if s.random.IntN(10) == 0 {
		s.returnMessage(ctx, d, client.ReturnOptions{})
		return nil
	}
	if d.Confirm || s.random.IntN(10) == 0 {
		if renewed, err := s.renew(ctx, u, d); !renewed {
			return err
		}
	}
	switch s.random.IntN(10) {
	case 0:
		s.letExpire([]*history.Delivery{d})
	case 1, 2:
		s.returnAny(ctx, d)
	case 3:
		s.deleteAndSend(ctx, d)
	default:
		s.delete(ctx, d)
	}
	return nil
}

// renew renews a lease, which also confirms a last attempt. It returns an error if the subscription has ended.
func (s *subscriber) renew(ctx context.Context, u *subscription, d *history.Delivery) (renewed bool, ended error) {
	span, err := s.request(ctx, func(ctx context.Context) error {
		var rejected error
		if rejected, ended = u.ask(ctx, "RenewLease", object{"ReceiptHandle": d.Handle, "VisibilityTimeout": int(d.Lease / time.Second)}); ended != nil {
			return &client.Error{Detail: fmt.Sprint("the subscription has ended: ", ended), Outcome: client.Unknown}
		}
		return rejected
	})
	record := &history.Change{Span: span, Of: d, Lease: d.Lease}
	record.Outcome, _ = s.outcomeOf("renew lease", err, messageCodes())
	s.history.AddChange(record)
	return err == nil, ended
}
