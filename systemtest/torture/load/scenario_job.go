package load

import (
	"context"
	"fmt"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/torture/history"
)

// overfill checks that follow-up jobs fill a queue to twice its maximum length with Overflow, and that a delete
// changes nothing if one of them does not fit.
func (w *worker) overfill(ctx context.Context) {
	s := w.newScenario(ctx, "full-")
	var first client.Delivery
	finish := func(overflow bool, bodies ...string) call {
		return func(ctx context.Context, api *client.Client) error {
			var jobs []client.FollowUp
			for _, body := range bodies {
				jobs = append(jobs, client.FollowUp{Queue: s.name, Message: client.Message{Body: body}})
			}
			if overflow {
				ctx = withOverflow(ctx)
			}
			return api.Delete(ctx, s.name, first.ReceiptHandle, jobs...)
		}
	}
	s.withQueue(client.QueueSettings{MaxLength: 2}, func() {
		s.do(s.send(client.Message{Body: "a"}, client.Message{Body: "b"}))
		first = s.take(s.name)
		s.expect(first.Body, "a", history.Order)
		s.expectError(client.CodeQueueFull, history.FollowUp, finish(false, "x", "y"))
		s.expectError(client.CodeQueueFull, history.FollowUp, finish(true, "w", "x", "y", "z"))
		s.do(finish(true, "c", "d", "e"))
		s.expect(s.receive(10), "b c d e", history.FollowUp)
	})
}

// dieTwice checks that a dead-letter queue with fresh attempts gives a job all of them, and no more.
func (w *worker) dieTwice(ctx context.Context) {
	s := w.newScenario(ctx, "died-")
	source := s.name + "-source"
	s.withQueue(client.QueueSettings{MaxAttempts: 2, FreshAttempts: true}, func() {
		s.do(createQueue(source, client.QueueSettings{MaxAttempts: 1, DeadLetterQueue: s.name, VisibilityTimeout: 43_200}))
		s.do(func(ctx context.Context, api *client.Client) error {
			_, err := api.Send(ctx, source, client.Message{Body: "job"})
			return err
		})
		s.expect(s.fail(source), "attempt 1, then ready", history.Death)
		s.expect(s.fail(s.name), "attempt 1, then ready", history.Death)
		s.expect(s.fail(s.name), "attempt 2, then dead", history.Death)
		s.always(removeQueue(source))
	})
}

// take receives one message. It is empty if there is none.
func (s *scenario) take(queue string) (d client.Delivery) {
	s.do(func(ctx context.Context, api *client.Client) error {
		got, err := api.Receive(ctx, queue, client.ReceiveOptions{Max: 1, SystemAttributes: true})
		if len(got) > 0 {
			d = got[0]
		}
		return err
	})
	return d
}

// fail lets one attempt fail, and describes it.
func (s *scenario) fail(queue string) string {
	d := s.take(queue)
	if d.ReceiptHandle == "" {
		return "no message"
	}
	var state client.State
	s.do(func(ctx context.Context, api *client.Client) (err error) {
		o := client.ReturnOptions{Error: "torture: failure", Delay: new(time.Duration(0))}
		state, err = api.Return(ctx, queue, client.ByReceipt(d.ReceiptHandle), o)
		return err
	})
	return fmt.Sprintf("attempt %d, then %s", d.ReceiveCount(), state)
}
