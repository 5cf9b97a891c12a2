package client_test

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
)

func TestStreamStoresEachSendOnceAcrossBrokenConnections(t *testing.T) {
	c := newProxied(t)
	api := c.client(client.Config{Protocol: client.OnlyStream, RetryTimeout: time.Minute})
	var sent atomic.Int64
	var ids sync.Map
	ctx, stop := context.WithCancel(t.Context())
	var senders sync.WaitGroup
	for range 20 {
		senders.Go(func() {
			for i := 0; i < 400 && ctx.Err() == nil; i++ {
				one, err := api.Send(t.Context(), "orders", client.Message{Body: "x"})
				if _, twice := ids.LoadOrStore(one.MessageID, true); err != nil || twice {
					t.Errorf("send: %+v, %v", one, err)
					return
				}
				sent.Add(1)
			}
		})
	}
	for range 5 {
		before := sent.Load()
		until(t, "more sends", func() bool { return sent.Load() > before })
		c.swallow.Store(true)
		until(t, "a stored message without a result", func() bool { return c.queue("orders").MessageCount > sent.Load() })
		c.swallow.Store(false)
		c.cut()
	}
	stop()
	senders.Wait()
	if stored := c.queue("orders").MessageCount; stored != sent.Load() || c.streams.Load() < 5 || c.requests.Load() > 0 {
		t.Errorf("%d messages for %d sends, on %d streams and with %d requests", stored, sent.Load(), c.streams.Load(), c.requests.Load())
	}
}

func TestOpenWriteIsUnknownWithoutAnotherStream(t *testing.T) {
	c := newProxied(t)
	api := c.client(client.Config{RetryTimeout: 300 * time.Millisecond})
	sends := c.sendUntilOnStream(api)
	c.swallow.Store(true)
	failed := make(chan error)
	go func() {
		_, err := api.Send(t.Context(), "orders", client.Message{Body: "x"})
		failed <- err
	}()
	until(t, "the send", func() bool { return c.queue("orders").MessageCount > sends })
	c.noUpgrade.Store(true)
	c.cut()
	if err := <-failed; client.OutcomeOf(err) != client.Unknown || c.queue("orders").MessageCount != sends+1 {
		t.Errorf("error %v, with %d messages after %d sends", err, c.queue("orders").MessageCount, sends+1)
	}
	if _, err := api.Send(t.Context(), "orders", client.Message{Body: "by HTTP"}); err != nil {
		t.Error(err)
	}
}

// sendUntilOnStream returns the number of its sends.
func (c *proxied) sendUntilOnStream(api *client.Client) (sends int64) {
	until(c.t, "a send on the stream", func() bool {
		before := c.requests.Load()
		checked(api.Send(c.t.Context(), "orders", client.Message{Body: "x"}))
		sends++
		return c.requests.Load() == before
	})
	return sends
}

func TestFirstCallOpensNoStream(t *testing.T) {
	c := newProxied(t)
	checked(c.client(client.Config{}).Send(t.Context(), "orders", client.Message{Body: "x"}))
	if c.streams.Load() != 0 || c.requests.Load() != 1 {
		t.Errorf("%d streams and %d requests", c.streams.Load(), c.requests.Load())
	}
}

// Each call has the same result on the stream as with a request.
func TestStreamHasTheResultsOfRequests(t *testing.T) {
	c := newProxied(t)
	transcript := func(protocol client.Protocol, q string) string {
		api, ctx := c.client(client.Config{Protocol: protocol}), t.Context()
		checked(c.admin.CreateQueue(ctx, q, client.QueueSettings{MaxLength: 3}))
		var b strings.Builder
		note := func(value any, err error) {
			if e, ok := errors.AsType[*client.Error](err); ok {
				value, err = fmt.Sprint(e.Status, e.Code, e.Outcome, strings.ReplaceAll(e.Detail, q, "Q")), nil
			}
			fmt.Fprintln(&b, value, err)
		}
		send := func(to string, m client.Message, options ...client.SendOption) {
			sent, err := api.Send(ctx, to, m, options...)
			note(fmt.Sprint(len(sent.MessageID), sent.Duplicate), err)
		}
		send(q, client.Message{Body: "a", Key: "k", Attributes: map[string]client.Attribute{"n": client.StringAttribute("v")}})
		send(q, client.Message{Body: "b", Key: "k"})
		send(q, client.Message{Body: "c"}, client.IdempotencyKey("i"))
		send(q, client.Message{Body: "c"}, client.IdempotencyKey("i"))
		send(q, client.Message{Body: "d"}, client.IdempotencyKey("i"))
		send(q, client.Message{})
		send(q, client.Message{Body: "e", Priority: 10})
		send(q, client.Message{Body: "f", Delay: time.Hour})
		send(q, client.Message{Body: "full"})
		send("missing", client.Message{Body: "g"})
		send("no/name", client.Message{Body: "g"})
		got := checked(api.Receive(ctx, q, client.ReceiveOptions{Max: 10}))
		first, second := got[0].ReceiptHandle, got[1].ReceiptHandle
		note(nil, api.ChangeVisibility(ctx, q, first, time.Minute))
		note(nil, api.ChangeVisibility(ctx, q, first, 100*time.Hour))
		note(api.Return(ctx, q, client.ByReceipt(first), client.ReturnOptions{Error: "broken", Dead: true}))
		note(nil, api.ChangeVisibility(ctx, q, first, time.Minute))
		note(nil, api.Delete(ctx, q, second, client.FollowUp{Queue: "missing", Message: client.Message{Body: "h"}}))
		note(nil, api.Delete(ctx, q, second, client.FollowUp{Queue: q, Message: client.Message{Body: "h"}}))
		note(nil, api.Delete(ctx, q, second))
		note(nil, api.Delete(ctx, q, "forged"))
		note(c.queue(q).MessageCount, nil)
		return b.String()
	}
	want := transcript(client.OnlyHTTP, "by-request")
	before := c.requests.Load()
	if got := transcript(client.OnlyStream, "by-stream"); got != want || c.requests.Load() != before+1 {
		t.Errorf("with %d requests, the stream has:\n%s\nrequests have:\n%s", c.requests.Load()-before, got, want)
	}
}

// work runs a worker until the test ends or stop is called.
func (c *proxied) work(api *client.Client, queue string, o client.WorkerOptions, job func(context.Context, client.Delivery) error) (stop func() error) {
	ctx, cancel := context.WithCancel(c.t.Context())
	ended := make(chan error, 1)
	go func() { ended <- api.Work(ctx, queue, o, job) }()
	stop = sync.OnceValue(func() error { cancel(); return <-ended })
	c.t.Cleanup(func() { _ = stop() })
	return stop
}

func (c *proxied) fill(queue string, n int) {
	messages := make([]client.Message, n)
	for i := range messages {
		messages[i].Body = strconv.Itoa(i)
	}
	checked(c.admin.SendBatch(c.t.Context(), queue, messages))
}

func TestPanicFailsOnlyItsJob(t *testing.T) {
	c := newProxied(t)
	checked(c.admin.CreateQueue(t.Context(), "once", client.QueueSettings{MaxAttempts: 1}))
	c.fill("once", 100)
	failures := make(chan error, 100)
	stop := c.work(c.client(client.Config{}), "once", client.WorkerOptions{Concurrency: 4, OnError: func(err error) { failures <- err }},
		func(_ context.Context, d client.Delivery) error {
			if d.Body == "41" {
				var m map[string]int
				m["x"]++ //lint:ignore SA5000 the job must panic
			}
			return nil
		})
	until(t, "one dead message", func() bool { q := c.queue("once"); return q.MessageCount == 1 && q.Dead == 1 })
	check(stop())
	if p, ok := errors.AsType[*client.PanicError](<-failures); !ok || len(failures) > 0 || !strings.Contains(p.Error(), "stream_test.go") {
		t.Errorf("failure %v, and %d more", p, len(failures))
	}
}
