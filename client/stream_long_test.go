//go:build long

package client_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/admin"
)

func TestWorkerSaysThatItNeedsTheStream(t *testing.T) {
	c := newProxied(t)
	c.noUpgrade.Store(true)
	c.fill("orders", 1)
	for _, protocol := range []client.Protocol{client.Automatic, client.OnlyHTTP} {
		err := c.client(client.Config{Protocol: protocol}).Work(t.Context(), "orders", client.WorkerOptions{}, nil)
		if !strings.Contains(fmt.Sprint(err), "proxy") || c.queue("orders").Ready != 1 {
			t.Errorf("the worker has ended with %v", err)
		}
	}
	if _, err := c.client(client.Config{Protocol: client.OnlyStream}).Send(t.Context(), "orders", client.Message{Body: "x"}); !strings.Contains(fmt.Sprint(err), "proxy") {
		t.Errorf("a client that needs the stream got %v", err)
	}
}

func TestConnectedWorkerOutlastsAProxyWithoutWebSockets(t *testing.T) {
	c := newProxied(t)
	var refusals atomic.Int64
	o := client.WorkerOptions{OnError: func(err error) {
		if strings.Contains(err.Error(), "websocket_required") {
			refusals.Add(1)
		}
	}}
	c.work(c.client(client.Config{}), "orders", o, func(context.Context, client.Delivery) error { return nil })
	c.fill("orders", 1)
	until(t, "the first job", func() bool { return c.queue("orders").MessageCount == 0 })
	c.noUpgrade.Store(true)
	c.cut()
	until(t, "a refusal", func() bool { return refusals.Load() > 0 })
	c.noUpgrade.Store(false)
	c.fill("orders", 1)
	until(t, "the second job", func() bool { return c.queue("orders").MessageCount == 0 })
}

func TestRunningJobSurvivesBrokenConnections(t *testing.T) {
	c := newProxied(t)
	c.fill("orders", 1)
	var runs atomic.Int64
	finish := make(chan struct{})
	c.work(c.client(client.Config{}), "orders", client.WorkerOptions{Concurrency: 2}, func(ctx context.Context, d client.Delivery) error {
		runs.Add(1)
		<-finish
		return context.Cause(ctx)
	})
	until(t, "the job", func() bool { return runs.Load() == 1 })
	c.cut()
	until(t, "another stream", func() bool { return c.streams.Load() == 2 })
	c.fill("orders", 5)
	until(t, "a job in the free slot", func() bool { return runs.Load() == 2 })
	close(finish)
	until(t, "an empty queue", func() bool { return c.queue("orders").MessageCount == 0 })
	if runs.Load() != 6 {
		t.Errorf("%d runs of 6 jobs", runs.Load())
	}
}

func TestWorkerEndsWhenItsKeyIsRevoked(t *testing.T) {
	c := newProxied(t)
	key := checked(admin.New(c.admin).CreateAPIKey(t.Context(), "worker", []string{"receive orders"}, 0))
	ended := make(chan error)
	go func() {
		ended <- c.client(client.Config{APIKey: key.Key}).Work(t.Context(), "orders", client.WorkerOptions{}, func(context.Context, client.Delivery) error {
			t.Error("a job after the key was revoked")
			return nil
		})
	}()
	until(t, "a stream", func() bool { return c.streams.Load() == 1 })
	check(admin.New(c.admin).DeleteAPIKey(t.Context(), key.ID))
	c.fill("orders", 1)
	if e, ok := errors.AsType[*client.Error](<-ended); !ok || e.Code != client.CodeUnauthenticated {
		t.Errorf("Work ended with %v", e)
	}
}

func TestCancelledJobIsTold(t *testing.T) {
	c := newProxied(t)
	c.fill("orders", 1)
	cause := make(chan error)
	c.work(c.client(client.Config{}), "orders", client.WorkerOptions{VisibilityTimeout: 12 * time.Hour}, func(ctx context.Context, d client.Delivery) error {
		check(c.admin.Cancel(ctx, "orders", client.ByID(d.MessageID)))
		<-ctx.Done()
		cause <- context.Cause(ctx)
		return ctx.Err()
	})
	if err := <-cause; err != client.ErrLeaseLost {
		t.Error(err)
	}
}
