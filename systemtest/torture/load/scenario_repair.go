package load

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/torture/history"
)

// repairJobs corrects a dead job, finishes it among others, and checks that a task reruns each of
// them once, whichever leaders carry it out.
func (w *worker) repairJobs(ctx context.Context) {
	s := w.newScenario(ctx, "repaired-")
	s.withQueue(client.QueueSettings{MaxAttempts: 1, KeepFinished: 3_600}, func() {
		s.do(s.send(client.Message{Body: "wrong", Key: "k"}))
		s.expect(s.fail(s.name), "attempt 1, then dead", history.Death)
		s.do(func(ctx context.Context, api *client.Client) error {
			_, err := api.Edit(ctx, s.name, client.ByKey("k"), "a", nil, client.ReturnOptions{})
			return err
		})
		s.do(s.send(client.Message{Body: "b"}, client.Message{Body: "c"}, client.Message{Body: "d"}))
		for _, want := range strings.Fields("a b c d") {
			d := s.take(s.name)
			s.expect(d.Body, want, history.Order)
			s.do(func(ctx context.Context, api *client.Client) error { return api.Delete(ctx, s.name, d.ReceiptHandle) })
		}
		s.do(func(ctx context.Context, api *client.Client) error {
			_, err := api.RerunAll(ctx, s.name, client.Filter{State: client.Done, SinceAfter: time.UnixMilli(1)}, client.TaskOptions{PerSecond: 1})
			return err
		})
		s.expect(s.awaitTask(), "done 4", history.Repeated)
		s.expect(s.receive(10), "a b c d", history.Repeated)
	})
}

// awaitTask waits for the end of the queue's task, and describes it.
func (s *scenario) awaitTask() (end string) {
	for !s.stopped && end == "" {
		s.do(func(ctx context.Context, api *client.Client) error {
			for t, err := range api.Tasks(ctx, s.name) {
				if err != nil {
					return err
				}
				if t.Status != client.TaskRunning {
					end = fmt.Sprint(t.Status, " ", t.Done)
				}
			}
			return nil
		})
		s.stopped = s.stopped || s.ctx.Err() != nil
	}
	return end
}
