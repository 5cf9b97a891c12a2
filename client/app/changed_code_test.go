package app_test

import (
	"context"
	"fmt"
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
