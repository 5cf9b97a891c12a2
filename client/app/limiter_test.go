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

func TestLimiterWithoutANode(t *testing.T) {
	a := app.New("shop")
	api := app.DefineLimiter(a, "api", app.LimiterOptions{MaxPerPeriod: 5, RatePeriod: time.Minute})
	job := app.Define[doc, doc](a, "job", options{LimitedBy: api}).Handle(echo)
	out, _ := clienttest.RunJob(t.Context(), job, doc{ID: "17"})
	equal(t, out.ID, "17")
	recording := clienttest.Record(t, a)
	must(job.Send(t.Context(), doc{}))
	equal(t, len(recording.Sends()), 1)
	var export strings.Builder
	equal(t, a.Export(&export), nil)
	says(t, export.String(), `{"app":"shop/go","limiter":true,"max_per_period":5,"name":"shop.api","rate_period":60}`, `"limited_by":"shop.api"`)

	for want, declare := range map[string]func(){
		"declared twice":     func() { app.DefineLimiter(a, "job", app.LimiterOptions{}) },
		"LimitedBy: \"apis":  func() { app.DefineLimiter(a, "apis.openai", app.LimiterOptions{}) },
		"use app.Off":        func() { app.DefineLimiter(a, "other", app.LimiterOptions{MaxLeased: -1}) },
		"not a topic option": func() { app.DefineTopic(a, "topic", options{LimitedBy: api}) },
	} {
		func() {
			defer func() { says(t, recover(), want) }()
			declare()
		}()
	}
}

func testLimiter(s scene) {
	log := captureLog(s)
	version := func(limit int, limitedBy app.Limiter) (*app.App, *app.Job[doc, doc]) {
		a := s.app("limited", app.Defaults{MaxAttempts: 3, MaxPerSecond: 99})
		job := app.Define[doc, doc](a, "job", options{LimitedBy: limitedBy}).Handle(echo)
		app.DefineLimiter(a, "api", app.LimiterOptions{MaxLeased: limit})
		return a, job
	}
	sync := func(limit int, limitedBy app.Limiter) string {
		a, _ := version(limit, limitedBy)
		return fmt.Sprint(must(a.Sync(s.ctx, app.SyncOptions{Prune: true})))
	}
	a, job := version(2, "limited.api")
	ref := must(job.Send(s.ctx, doc{}))
	equal(s, s.queue("limited.job").LimitedBy, "limited.api")
	equal(s, s.queue("limited.api").MaxPerSecond, 0)
	s.restrict(a, "receive limited.job")
	equal(s, s.drain(a), nil)
	equal(s, strings.Contains(log.String(), "WARN"), false)
	a.Use(s.Client)
	must(ref.Result(s.ctx))

	must(s.Client.UpdateQueue(s.ctx, "limited.api", client.QueueUpdate{Paused: new(true)}))
	equal(s, sync(2, "limited.api"), "[]")
	equal(s, sync(3, "limited.api"), "[update queue limited.api: max_leased: 2 -> 3]")
	equal(s, s.queue("limited.api").Paused, true)
	equal(s, sync(3, ""), `[update queue limited.job: limited_by: "limited.api" -> ""]`)
	equal(s, s.drain(a), nil)
	says(s, log, "limited_by", "left the limiter limited.api, which is paused")

	must(s.Client.CreateQueue(s.ctx, "apis.shared", client.QueueSettings{Limiter: true}))
	says(s, sync(3, "apis.shared"), `"" -> "apis.shared"`)
	says(s, sync(3, app.NoLimiter), `"apis.shared" -> ""`)
}

func testBatchInALimiter(s scene) {
	log := captureLog(s)
	must(s.Client.CreateQueue(s.ctx, "apis.narrow", client.QueueSettings{Limiter: true, MaxLeased: 5}))
	a := s.app("narrow")
	groups := app.DefineLimiter(a, "groups", app.LimiterOptions{MaxLeasedPerGroup: 1})
	rate := app.DefineLimiter(a, "rate", app.LimiterOptions{MaxPerSecond: 24})
	define := func(name string, limiter app.Limiter, b app.Batch) {
		app.Define[doc, doc](a, name, options{LimitedBy: limiter}).HandleBatch(b,
			func(context.Context, []app.BatchJob[doc]) ([]app.BatchResult[doc], error) { return nil, nil })
	}
	define("foreign", "apis.narrow", app.Batch{Size: 20})
	define("grouped", groups, app.Batch{Size: 20, ByGroup: true})
	define("spread", rate, app.Batch{Size: 20})
	define("mixed", groups, app.Batch{Size: 20})
	define("patient", rate, app.Batch{Size: 20, Wait: time.Second})
	must(a.Sync(s.ctx))
	says(s, log, "limiter=apis.narrow setting=max_leased ", "setting=max_leased_per_group", "setting=max_per_second")
	equal(s, strings.Count(log.String(), "keeps batches from filling"), 3)
}

func testWrongLimiter(s scene) {
	member := func(limitedBy app.Limiter) (*app.App, *app.Job[doc, doc]) {
		a := s.app("unfit")
		return a, app.Define[doc, doc](a, "job", options{LimitedBy: limitedBy}).Handle(echo)
	}
	fails := func(a *app.App, job *app.Job[doc, doc], parts ...string) {
		s.Helper()
		says(s, errorOf(a.Sync(s.ctx)), parts...)
		says(s, s.drain(a), parts...)
		says(s, errorOf(job.Send(s.ctx, doc{})), parts...)
	}
	a, job := member("apis.missing")
	fails(a, job, "queue_not_found", "apis.missing")

	must(s.Client.CreateQueue(s.ctx, "apis.foreign", client.QueueSettings{Limiter: true}))
	a, job = member("apis.foreign")
	s.restrict(a, "manage unfit.*")
	fails(a, job, "forbidden", "apis.foreign")

	must(s.Client.CreateQueue(s.ctx, "unfit.plain", client.QueueSettings{}))
	a, job = member("unfit.plain")
	fails(a, job, "unfit.plain", "limiter")
	app.DefineLimiter(a, "plain", app.LimiterOptions{})
	fails(a, job, "unfit.plain", "limiter: false")
}
