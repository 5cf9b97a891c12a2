package app_test

import (
	"context"
	"errors"
	"log/slog"
	"sync/atomic"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/app"
	"github.com/fastqueue/fastqueue/client/clienttest"
)

var (
	price = app.Define[int, int](app.New("shop"), "price").Handle(echo)

	replacedApp   = app.New("replaced")
	replacedBatch = app.Define[int, int](replacedApp, "job").HandleBatch(app.Batch{Size: 5}, nil)
)

func TestHandleReplacesHandler(t *testing.T) {
	for _, rate := range []int{2, 3} {
		price.Handle(func(_ context.Context, _ client.Delivery, n int) (int, error) { return rate * n, nil })
		got, _ := clienttest.RunJob(t.Context(), price, 1)
		equal(t, got, rate)
	}
}

func testReplacedBatchHandler(s scene) {
	a, job, wrapped := replacedApp, replacedBatch.Handle(echo), 0
	s.Bind(s, a)
	ref := must(job.Send(s.ctx, 7))
	count := func(ctx context.Context, _ string, d client.Delivery, next func(context.Context, client.Delivery) error) error {
		wrapped++
		return next(ctx, d)
	}
	if err := a.Work(s.ctx, app.WorkOptions{UntilEmpty: true, Middleware: count}); err != nil {
		s.Fatal(err)
	}
	equal(s, must(ref.Result(s.ctx)), 7)
	equal(s, wrapped, 1)
}

func testTagsAndDeadLetters(s scene) {
	a := s.app("dlq", app.Defaults{Tags: map[string]string{"team": "shop", "tier": "1"}})
	refund := app.Define[doc, doc](a, "refund", options{FreshAttempts: true}).Handle(echo)
	pay := app.Define[doc, doc](a, "pay", options{DeadLetterQueue: refund.Queue(), Tags: map[string]string{"tier": "2"}})
	app.DefineTopic[doc](a, "paid", options{Tags: map[string]string{"kind": "event"}})
	must(a.Sync(s.ctx))
	equal(s, s.queue(pay.Queue()).DeadLetterQueue, "dlq.refund")
	equal(s, s.queue(refund.Queue()).FreshAttempts, true)
	equal(s, s.queue("dlq.paid").Tags["kind"], "event")
	equal(s, len(must(a.Sync(s.ctx))), 0)

	must(s.Client.UpdateQueue(s.ctx, pay.Queue(), client.QueueUpdate{Tags: map[string]string{"tier": "9", "owner": "ada"}}))
	equal(s, len(must(a.Sync(s.ctx))), 1)
	says(s, s.queue(pay.Queue()).Tags, "fastqueue.app:dlq/go", " owner:ada team:shop tier:2]")
}

func testRetryAndAttributes(s scene) {
	a, charges := s.app("repair"), 0
	job := app.Define[doc, string](a, "job", options{Key: docID, IfExists: client.IfExistsIgnore})
	job.Handle(func(ctx context.Context, d client.Delivery, _ doc) (string, error) {
		if err := d.Do(ctx, "charge", func(context.Context) error { charges++; return nil }); err != nil {
			return "", err
		} else if charges < 2 {
			return "", client.GiveUp(errors.New("declined"))
		}
		return d.Attributes["source"].StringValue, nil
	})
	attributes := &app.Attributes{"source": client.StringAttribute("shop")}
	ref := must(job.Send(s.ctx, doc{ID: "7"}, app.SendOptions{Attributes: attributes}))
	equal(s, s.drain(a), nil)
	equal(s, job.ByKey("7").Retry(s.ctx), nil)
	equal(s, must(ref.Status(s.ctx)).State, client.Ready)
	equal(s, ref.Retry(s.ctx).(*client.Error).Code, client.CodeWrongState)
	equal(s, s.drain(a), nil)
	equal(s, charges, 1)
	equal(s, ref.Retry(s.ctx, app.RetryOptions{Redo: []string{"charge"}}), nil)
	equal(s, s.drain(a), nil)
	equal(s, must(ref.Result(s.ctx)), "shop")
}

func testIdempotentSignal(s scene) {
	ref := must(app.Define[doc, doc](s.app("signal"), "job").Send(s.ctx, doc{}))
	for _, key := range []string{"first", "first", "second"} {
		equal(s, ref.SignalWith(s.ctx, "approval", 1, app.SignalOptions{IdempotencyKey: key}), nil)
	}
	equal(s, len(must(ref.Status(s.ctx)).Steps), 2)
}

func testLogger(s scene) {
	own, global := new(logBuffer), captureLog(s)
	logger := slog.New(slog.NewTextHandler(own, nil))
	a := app.New("logger", app.Defaults{Logger: logger, MaxAttempts: 1})
	c := must(client.New(client.Config{URLs: []string{s.URL}, APIKey: s.APIKey, Logger: logger}))
	defer c.Close()
	a.Use(c)
	job := app.Define[int, int](a, "job").Handle(func(context.Context, client.Delivery, int) (int, error) {
		return 0, errors.New("out of tea")
	})
	must(job.Send(s.ctx, 1))
	equal(s, s.drain(a), nil)
	says(s, own, "fastqueue: working", "out of tea")
	equal(s, global.String(), "")
}

func testCommonLimit(s scene) {
	a := s.app("limit")
	var running, full, overfull atomic.Int32
	for _, name := range []string{"a", "b", "c"} {
		job := app.Define[int, int](a, name).Handle(func(context.Context, client.Delivery, int) (int, error) {
			defer running.Add(-1)
			if now := running.Add(1); now == 2 {
				full.Add(1)
			} else if now > 2 {
				overfull.Add(1)
			}
			time.Sleep(50 * time.Millisecond)
			return 0, nil
		})
		must(job.SendBatch(s.ctx, make([]int, 5)))
	}
	equal(s, a.Work(s.ctx, app.WorkOptions{UntilEmpty: true, Concurrency: 2}), nil)
	equal(s, overfull.Load(), 0)
	equal(s, full.Load() > 0, true)
	says(s, a.Work(s.ctx, app.WorkOptions{Concurrency: -1}), "no common limit")
}
