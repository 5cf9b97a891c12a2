package app_test

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/app"
	"github.com/fastqueue/fastqueue/client/clienttest"
)

var edition2 = app.Defaults{Edition: 2}

func TestUnknownEdition(t *testing.T) {
	for _, declare := range []func(){
		func() { app.New("shop", app.Defaults{Edition: 3}) },
		func() { app.Define[doc, doc](app.New("shop"), "job", options{Edition: app.Off}) },
	} {
		func() {
			defer func() { says(t, recover(), "use 1 or 2") }()
			declare()
		}()
	}
	c, o := must(client.New(client.Config{URLs: []string{"http://127.0.0.1:1"}, APIKey: "key"})), client.WorkerOptions{Edition: 3}
	defer c.Close()
	job := func(context.Context, client.Delivery) error { return nil }
	says(t, c.Work(t.Context(), "q", o, job), "the Edition is 3")
	says(t, c.WorkQueues(t.Context(), o, client.Handler{Queue: "q", Job: job}), "the Edition is 3")
}

func TestMisspelledPayloadFailsTheAttempt(t *testing.T) {
	job := app.Define[doc, doc](app.New("shop", edition2), "job").Handle(echo)
	d := client.Delivery{Body: `{"customer":"ada","_id":"17"}`}
	says(t, job.Run(t.Context(), d), "invalid payload", `"ID"`, `"_id"`)
	a := clienttest.Run(t.Context(), d, job.Run)
	equal(t, fmt.Sprint(a.Err != nil, a.Dead), "true false")
}

func testEdition(s scene) {
	s.Setenv("FASTQUEUE_STRICT", "1")
	log := captureLog(s)
	version := func(defaults app.Defaults) (*app.App, *app.Job[doc, doc]) {
		a := s.app("edition", defaults)
		app.DefineTopic[doc](a, "paid")
		app.Define[doc, doc](a, "old", options{Edition: 1}).Handle(echo)
		return a, app.Define[doc, doc](a, "new").Handle(echo)
	}
	editions := func() string { return fmt.Sprint(s.queue("edition.old").Edition, s.queue("edition.new").Edition) }
	run := func(a *app.App, job *app.Job[doc, doc]) (warnings int) {
		refs := must(job.SendBatch(s.ctx, []doc{{}, {}}))
		equal(s, s.drain(a), nil)
		must(refs[1].Result(s.ctx))
		return strings.Count(log.String(), "edition_mismatch")
	}
	a, job := version(edition2)
	equal(s, run(a, job), 0)
	equal(s, editions(), "1 2")
	equal(s, len(must(a.Sync(s.ctx))), 0)
	var export strings.Builder
	equal(s, a.Export(&export), nil)
	equal(s, strings.Count(export.String(), `"edition":2`), 1)

	reverted, job := version(app.Defaults{})
	equal(s, run(reverted, job), 1)
	equal(s, fmt.Sprint(must(reverted.Sync(s.ctx))), "[update queue edition.new: edition 2 -> 1]")
	equal(s, editions(), "1 1")
	equal(s, fmt.Sprint(must(a.Sync(s.ctx))), "[update queue edition.new: edition 1 -> 2]")
}

func testEditionInOldCluster(s scene) {
	log, proxy := captureLog(s), httputil.NewSingleHostReverseProxy(must(url.Parse(s.URL)))
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/v1/cluster" {
			proxy.ServeHTTP(w, r)
			return
		}
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprint(w, `{"level":5}`)
	}))
	s.Cleanup(node.Close)
	version := func(defaults app.Defaults, attempts int) (*app.App, *app.Job[doc, doc]) {
		a := app.New("older", defaults)
		s.connect(a, node.URL, s.APIKey)
		app.Define[doc, doc](a, "first", options{Edition: 1, MaxAttempts: attempts}).Handle(echo)
		return a, app.Define[doc, doc](a, "second").Handle(echo)
	}
	a, _ := version(app.Defaults{}, 5)
	must(a.Sync(s.ctx))
	a, job := version(edition2, 7)
	says(s, errorOf(a.Sync(s.ctx)), client.CodeUpgradeUnfinished, "too old for edition")
	equal(s, s.queue("older.first").MaxAttempts, 5)
	ref := must(job.Send(s.ctx, doc{ID: "17"}))
	equal(s, s.drain(a), nil)
	equal(s, must(ref.Result(s.ctx)).ID, "17")
	says(s, log, "edition 1 -> 2", "edition_mismatch")
}

func testCheckOfARetry(s scene) {
	log := captureLog(s)
	version := func(defaults app.Defaults, step string) (*app.App, *app.Job[doc, doc]) {
		a := s.app("retry", defaults)
		return a, app.Define[doc, doc](a, "order").Handle(func(ctx context.Context, d client.Delivery, in doc) (doc, error) {
			if err := d.Do(ctx, step, func(context.Context) error { return nil }); err != nil {
				return in, err
			}
			return in, client.RetryAfter(time.Hour, nil)
		})
	}
	a, order := version(edition2, "charge")
	must(order.Send(s.ctx, doc{}))
	equal(s, s.drain(a), nil)
	equal(s, must(a.Check(s.ctx)), 1)
	a, _ = version(edition2, "pay")
	says(s, errorOf(a.Check(s.ctx)), "retry.order: job", `code_changed: step "pay"`, `step "charge"`)
	a, _ = version(app.Defaults{}, "pay")
	equal(s, must(a.Check(s.ctx)), 0)
	says(s, log, "retrying and dead jobs with steps were not checked", "queue=retry.order jobs=1")
	equal(s, strings.Contains(log.String(), "edition 2 would hold"), false)
}

func testCheckOfARemovedStep(s scene) {
	log := captureLog(s)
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
	equal(s, must(a.Check(s.ctx)), 1)
	says(s, log, "edition 2 would hold")
}
