//go:build long

package client_test

import (
	"context"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/clienttest"
)

func TestStepTimeoutSavesALateValue(t *testing.T) {
	log := collectLog(t)
	a := clienttest.Run(t.Context(), client.Delivery{}, func(ctx context.Context, d client.Delivery) error {
		value, err := client.Step(ctx, d, "pay", func(context.Context) (string, error) {
			until(t, "the warning", func() bool { return log.logged("after its timeout", "pay") > 0 })
			return "paid", nil
		}, client.Timeout(time.Millisecond))
		d.SetResult(value)
		return err
	})
	wantEqual(t, "result", a.Result, "paid")
}

func TestStepTimeoutPausesTheTimeLimit(t *testing.T) {
	onBothProtocols(t, client.QueueSettings{MaxAttempts: 1}, func(s *stepScene) {
		s.work(s.queue, client.WorkerOptions{TimeLimit: time.Second}, func(job context.Context, d client.Delivery) error {
			return d.Do(job, "pay", func(ctx context.Context) error {
				<-job.Done()
				wantEqual(s, "first cause", context.Cause(ctx), client.ErrStepTimeout)
				return job.Err()
			}, client.Timeout(1300*time.Millisecond))
		})
		s.ends(client.Dead, "time limit")
	})
}

func TestCallTimeoutEndsItsChild(t *testing.T) {
	onBothProtocols(t, client.QueueSettings{}, func(s *stepScene) {
		children := s.create(client.QueueSettings{})
		s.work(children, client.WorkerOptions{}, nap)
		s.work(s.queue, client.WorkerOptions{}, func(ctx context.Context, d client.Delivery) error {
			return errorOf(client.CallWithin[any](ctx, d, "ship", children, client.Message{Body: "1"}, time.Millisecond))
		})
		s.ends(client.Dead, `child 0 of call "ship" has failed: timeout`)
		wantEqual(s, "open children", s.bodies(children), "")
	})
}
