package app_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/app"
)

func testWorkflow(s scene) {
	a, logged := s.app("flow"), captureLog(s)
	ready := app.DefineTopic[doc](a, "ready")
	deaths := make(chan app.Dead[doc], 10)
	report := app.Define[app.Dead[doc], app.None](a, "report")
	report.Handle(func(_ context.Context, _ client.Delivery, dead app.Dead[doc]) (app.None, error) {
		deaths <- dead
		return nil, nil
	})
	app.Define[doc, doc](a, "mail", options{On: topics{ready}, OnDead: report, MaxAttempts: 1}).
		Handle(func(context.Context, client.Delivery, doc) (doc, error) { panic("no stamps") })
	child := app.Define[doc, string](a, "child", options{Key: docID, Debounce: time.Hour, Group: customer})
	child.Handle(func(_ context.Context, d client.Delivery, _ doc) (string, error) {
		return d.Key() + d.Group(), nil
	})
	parent := app.Define[doc, []string](a, "parent")
	parent.Handle(func(ctx context.Context, d client.Delivery, in doc) ([]string, error) {
		publish := func(ctx context.Context) error { return ready.FollowUp(ctx, d, in) }
		if err := d.Do(ctx, "publish", publish); err != nil {
			return nil, err
		}
		groups, err := child.CallMany(ctx, d, "children", []doc{{"1", "x"}, {"1", "y"}})
		if err != nil {
			return nil, err
		}
		return groups, child.FollowUp(ctx, d, in)
	})

	ref := must(parent.Send(s.ctx, doc{"7", "acme"}))
	s.WorkApp(s, a)
	equal(s, fmt.Sprint(must(ref.Result(s.ctx))), "[x y]")
	equal(s, must(child.ByKey("7").Status(s.ctx)).State, client.Delayed)
	equal(s, s.queue("flow.ready").Published, 1)
	s.until("the death is reported", func() bool { return len(deaths) > 0 })
	says(s, <-deaths, "{7 acme}", "flow.mail", "no stamps")
	says(s, logged, "flow.parent", "panic: no stamps")
}

func testKeys(s scene) {
	a := s.app("keys")
	job := app.Define[doc, int](a, "job", options{Key: docID, IfExists: "once"})
	job.Handle(func(ctx context.Context, d client.Delivery, _ doc) (int, error) {
		return client.WaitFor[int](ctx, d, "go", client.Forever)
	})
	producer := app.New("web")
	s.restrict(producer, "send keys.*")
	remote := app.Remote[doc, int](producer, "keys.job", options{Key: docID, IfExists: "ignore"})
	says(s, errorOf(remote.Send(s.ctx, doc{ID: "1"})), "keys.job", "start its worker")
	must(a.Sync(s.ctx))
	equal(s, s.queue("keys.job").DeduplicationWindow, 86400)

	refs := must(remote.SendBatch(s.ctx, []doc{{ID: "1"}, {ID: "2"}, {ID: "3"}}))
	equal(s, must(remote.Send(s.ctx, doc{}, app.SendOptions{Key: "1"})).Duplicate, true)
	equal(s, remote.ByKey("1").Signal(s.ctx, "go", 42), nil)
	equal(s, remote.ByKey("2").Stop(s.ctx, "enough"), nil)
	equal(s, remote.ByKey("3").Cancel(s.ctx), nil)
	equal(s, s.drain(a), nil)
	equal(s, must(remote.ByKey("1").Result(s.ctx)), 42)
	says(s, errorOf(remote.ByKey("2").Result(s.ctx)), "cancelled")
	says(s, errorOf(job.ByID(refs[2].ID).Result(s.ctx)), "cancelled")
}

func testBatch(s scene) {
	job := app.Define[doc, doc](s.app("batch"), "job", options{MaxLength: 2})
	refs, err := job.SendBatch(s.ctx, make([]doc, 3))
	says(s, err, "item 2", "queue_full")
	equal(s, refs[1].ID != "" && refs[2].ID == "", true)
}

func testLargeBatch(s scene) {
	job := app.Define[string, app.None](s.app("large"), "job")
	items := append(slices.Repeat([]string{strings.Repeat("a", 400_000)}, 3), make([]string, 1001)...)
	ids := map[string]bool{}
	for _, ref := range must(job.SendBatch(s.ctx, items)) {
		ids[ref.ID] = true
	}
	equal(s, len(ids), 1004)
	equal(s, s.queue(job.Queue()).MessageCount, 1004)
}

func testFailureInLargeBatch(s scene) {
	job := app.Define[string, app.None](s.app("partly"), "job", app.Options[string]{MaxLength: 4})
	large := strings.Repeat("a", 400_000)
	refs, err := job.SendBatch(s.ctx, []string{"a", strings.Repeat(large, 3), "b"})
	says(s, err, "items from 1 on", "message_too_long", "the other items are stored")
	equal(s, client.OutcomeOf(err), client.Unknown)
	equal(s, refs[0].ID != "" && refs[1].ID == "" && refs[2].ID == "", true)

	refs, err = job.SendBatch(s.ctx, slices.Repeat([]string{large}, 5))
	says(s, err, "item 3", "queue_full", "items from 4 on: not sent")
	equal(s, refs[2].ID != "" && refs[3].ID == "" && refs[4].ID == "", true)
}

func testWrongPayload(s scene) {
	a, logged := s.app("wrong", app.Defaults{RetryDelay: 2 * time.Hour}), captureLog(s)
	app.Define[mail, mail](a, "mail").Handle(echo)
	must(a.Sync(s.ctx))
	ref := must(app.Remote[doc, doc](s.app("wrong"), "mail").Send(s.ctx, doc{ID: "1"}))
	equal(s, s.drain(a), nil)
	equal(s, must(ref.Status(s.ctx)).State, client.Delayed)
	says(s, logged, "none of the fields of app_test.mail")
}
