package app_test

import (
	"context"
	"fmt"
	"sync/atomic"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/app"
)

func testClaim(s scene) {
	a := s.app("keyless")
	var runs atomic.Int64
	count := func(context.Context, client.Delivery, doc) (string, error) {
		return fmt.Sprint("run ", runs.Add(1)), nil
	}
	once := app.Define[doc, string](a, "once", options{Key: docID, IfExists: "once"}).Handle(count)
	app.Define[doc, string](a, "ignore", options{Key: docID, IfExists: "ignore"}).Handle(count)
	app.Define[doc, app.None](a, "batch", options{Key: docID, IfExists: "once"}).HandleBatch(app.Batch{Size: 2, Wait: app.Off},
		func(_ context.Context, jobs []app.BatchJob[doc]) ([]app.BatchResult[app.None], error) {
			runs.Add(int64(len(jobs)))
			return nil, nil
		})
	parent := app.Define[doc, string](a, "parent").Handle(func(ctx context.Context, d client.Delivery, in doc) (string, error) {
		return once.Call(ctx, d, "charge", in)
	})
	equal(s, s.drain(a), nil)
	for i, name := range []string{"once", "ignore"} {
		refs := must(app.Remote[doc, string](s.app("keyless"), name).SendBatch(s.ctx, []doc{{ID: "1"}, {ID: "1"}}))
		equal(s, s.drain(a), nil)
		for _, ref := range refs {
			equal(s, must(ref.Result(s.ctx)), fmt.Sprint("run ", i+1))
		}
	}
	must(app.Remote[doc, app.None](s.app("keyless"), "batch").SendBatch(s.ctx, []doc{{ID: "1"}, {ID: "1"}}))
	called := must(parent.Send(s.ctx, doc{ID: "1"}))
	equal(s, s.drain(a), nil)
	equal(s, must(called.Result(s.ctx)), "run 1")
	equal(s, runs.Load(), 3)
}

func testSharedKey(s scene) {
	mail := app.Define[doc, doc](s.app("shared"), "mail").Handle(echo)
	same, different := []doc{{ID: "1"}, {ID: "1"}}, []doc{{ID: "1"}, {ID: "2"}}
	must(mail.SendBatch(s.ctx, same, app.SendOptions{Key: "same", IfExists: "once"}))
	must(mail.SendBatch(s.ctx, different, app.SendOptions{Key: "newest", IfExists: "replace"}))
	_, err := mail.SendBatch(s.ctx, different, app.SendOptions{Key: "k", IfExists: "once"})
	says(s, err, "one Key to different payloads")
	equal(s, s.queue(mail.Queue()).Ready, 2)
}
