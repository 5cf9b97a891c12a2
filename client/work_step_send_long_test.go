//go:build long

package client_test

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
)

// The only slot must empty the full queue, and that takes longer than the sender's time limit.
func TestStepLendsItsSlotWhileItWaitsForRoom(t *testing.T) {
	onBothProtocols(t, client.QueueSettings{MaxAttempts: 1}, func(s *stepScene) {
		const limit = 2 * time.Second
		mails := s.create(client.QueueSettings{MaxLength: 1})
		var isMailing atomic.Bool
		order := func(ctx context.Context, d client.Delivery) error {
			_ = d.Do(ctx, "fill", sending(d, mails, "quick", "slow"))
			_ = d.Do(ctx, "ask", sending(d, mails, "quick"))
			wantEqual(s, "two jobs in one slot", isMailing.Load(), false)
			return d.Do(ctx, "later", nothing)
		}
		mail := func(_ context.Context, d client.Delivery) error {
			isMailing.Store(true)
			defer isMailing.Store(false)
			if d.Body == "slow" {
				time.Sleep(limit * 5 / 4)
			}
			return nil
		}
		var worker sync.WaitGroup
		s.Cleanup(worker.Wait)
		worker.Go(func() {
			check(s.c.WorkQueues(s.Context(), client.WorkerOptions{Concurrency: 1},
				client.Handler{Queue: s.queue, Job: order, TimeLimit: limit}, client.Handler{Queue: mails, Job: mail}))
		})
		s.ends(client.Done, "")
		wantEqual(s, "waits for room", s.logged("waiting for room"), 1)
	})
}
