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

func TestMoreWorkersThanSubscriptionsOfAStream(t *testing.T) {
	const workers = 1100
	c := newProxied(t)
	checked(c.admin.CreateQueue(t.Context(), "jobs", client.QueueSettings{}))
	api := c.client(client.Config{})
	ctx, stop := context.WithCancel(t.Context())
	var all sync.WaitGroup
	defer all.Wait()
	defer stop()
	var running atomic.Int64
	for range workers {
		all.Go(func() {
			checked(api.Send(t.Context(), "jobs", client.Message{Body: "x"}))
			err := api.Work(ctx, "jobs", client.WorkerOptions{VisibilityTimeout: time.Hour}, func(context.Context, client.Delivery) error {
				running.Add(1)
				<-ctx.Done()
				return nil
			})
			if err != nil {
				t.Error(err)
			}
		})
	}
	until(t, "each worker runs a job", func() bool { return running.Load() == workers })
}
