package app_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/app"
	"github.com/fastqueue/fastqueue/client/clienttest"
)

func TestMisspelledPayloadFailsTheAttempt(t *testing.T) {
	job := app.Define[doc, doc](app.New("shop"), "job").Handle(echo)
	d := client.Delivery{Body: `{"customer":"ada","_id":"17"}`}
	says(t, job.Run(t.Context(), d), "invalid payload", `"ID"`, `"_id"`)
	a := clienttest.Run(t.Context(), d, job.Run)
	equal(t, fmt.Sprint(a.Err != nil, a.Dead), "true false")
}

func testCheckOfARetry(s scene) {
	version := func(step string) (*app.App, *app.Job[doc, doc]) {
		a := s.app("retry")
		return a, app.Define[doc, doc](a, "order").Handle(func(ctx context.Context, d client.Delivery, in doc) (doc, error) {
			if err := d.Do(ctx, step, func(context.Context) error { return nil }); err != nil {
				return in, err
			}
			return in, client.RetryAfter(time.Hour, nil)
		})
	}
	a, order := version("charge")
	must(order.Send(s.ctx, doc{}))
	equal(s, s.drain(a), nil)
	equal(s, must(a.Check(s.ctx)), 1)
	a, _ = version("pay")
	says(s, errorOf(a.Check(s.ctx)), "retry.order: job", `code_changed: step "pay"`, `step "charge"`)
}

func testCheckOfARemovedStep(s scene) {
	version := func(hasStep bool) (*app.App, *app.Job[doc, doc]) {
		a := s.app("removed")
		return a, app.Define[doc, doc](a, "order").Handle(func(ctx context.Context, d client.Delivery, in doc) (doc, error) {
			if hasStep {
				if err := d.Do(ctx, "charge", func(context.Context) error { return nil }); err != nil {
					return in, err
				}
			}
			_, err := client.WaitFor[any](ctx, d, "approval", time.Hour)
			return in, err
		})
	}
	a, order := version(true)
	must(order.Send(s.ctx, doc{}))
	equal(s, s.drain(a), nil)
	a, _ = version(false)
	says(s, errorOf(a.Check(s.ctx)), "removed.order: job", "code_changed", `step "charge"`)
}

func TestOtherEditionsAreRejected(t *testing.T) {
	const remedy = "Upgrade from 0.7"
	c := must(client.New(client.Config{URLs: []string{"http://127.0.0.1:1"}, APIKey: "key"}))
	defer c.Close()
	job := func(context.Context, client.Delivery) error { return nil }
	for _, edition := range []int{1, 3, app.Off} {
		for _, declare := range []func(){
			func() { app.New("shop", app.Defaults{Edition: edition}) },
			func() { app.Define[doc, doc](app.New("shop"), "job", options{Edition: edition}) },
		} {
			func() {
				defer func() { says(t, recover(), remedy) }()
				declare()
			}()
		}
		o, settings := client.WorkerOptions{Edition: edition}, client.QueueSettings{Edition: int64(edition)}
		says(t, c.Work(t.Context(), "q", o, job), remedy)
		says(t, c.WorkQueues(t.Context(), o, client.Handler{Queue: "q", Job: job}), remedy)
		says(t, errorOf(c.CreateQueue(t.Context(), "q", settings)), remedy)
		says(t, errorOf(c.EnsureQueue(t.Context(), "q", settings)), remedy)
		says(t, errorOf(c.UpdateQueue(t.Context(), "q", client.QueueUpdate{Edition: &settings.Edition})), remedy)
	}
	says(t, errorOf(c.UpdateQueue(t.Context(), "q", client.QueueUpdate{Workflow: new(false)})), remedy)
}

func testEdition(s scene) {
	for _, edition := range []int{2, 0, 2} {
		a := s.app("edition", app.Defaults{Edition: edition})
		app.DefineTopic[doc](a, "paid")
		job := app.Define[doc, doc](a, "order", options{Edition: edition}).Handle(echo)
		ref := must(job.Send(s.ctx, doc{ID: "17"}))
		equal(s, s.drain(a), nil)
		equal(s, must(ref.Result(s.ctx)).ID, "17")
		equal(s, len(must(a.Sync(s.ctx))), 0)
		var export strings.Builder
		equal(s, a.Export(&export), nil)
		equal(s, strings.Contains(export.String(), `"edition":`), false)
	}
	for _, settings := range []client.QueueSettings{{Edition: 2, Workflow: true}, {}, {Edition: 2}} {
		must(s.Client.EnsureQueue(s.ctx, "edition-plain", settings))
	}
}
