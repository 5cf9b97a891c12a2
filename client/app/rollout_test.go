package app_test

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/app"
)

func testSubscribers(s scene) {
	a, paid := s.shop("sub")
	must(a.Sync(s.ctx))
	equal(s, paid.Send(s.ctx, doc{}), nil)
	app.Define[doc, doc](a, "late", options{On: topics{paid}})
	equal(s, paid.Send(s.ctx, doc{}), nil)
	late, _ := s.Client.Queue(s.ctx, "sub.late")
	equal(s, late.Ready, 1)

	must(s.Client.UpdateQueue(s.ctx, "sub.mail", client.QueueUpdate{Topics: []string{}}))
	s.restrict(a, "send sub.*", "receive sub.*")
	says(s, paid.Send(s.ctx, doc{}), "sub.mail", "export")
	says(s, s.drain(a, "report"), "sub.mail", "export")
}

func testCron(s scene) {
	a := app.New("cron")
	bill := app.Define[app.None, app.None](a, "bill", app.Options[app.None]{Cron: "@yearly"})
	bill.Handle(echo)
	app.Define[doc, doc](a, "other").Handle(echo)
	a.Use(s.Client)
	must(bill.Send(s.ctx, nil))
	equal(s, must(bill.Send(s.ctx, nil)).Duplicate, true)
	equal(s, s.drain(a, "other"), nil)
	says(s, errorOf(s.Client.Schedule(s.ctx, "cron.bill")), "schedule_not_found")
	equal(s, s.drain(a), nil)
	equal(s, s.Client.DeleteSchedule(s.ctx, "cron.bill"), nil)
	s.WorkApp(s, a)
	must(must(bill.Send(s.ctx, nil)).Result(s.ctx))
	says(s, errorOf(s.Client.Schedule(s.ctx, "cron.bill")), "schedule_not_found")

	var exported strings.Builder
	equal(s, a.Export(&exported), nil)
	equal(s, strings.Contains(exported.String(), "paused"), false)
}

func testMissingTarget(s scene) {
	a := s.app("early", app.Defaults{RetryDelay: time.Hour})
	absent := app.Remote[int, int](a, "absent")
	job := app.Define[string, int](a, "job")
	job.Handle(func(ctx context.Context, d client.Delivery, how string) (int, error) {
		send := func(ctx context.Context) error { return absent.FollowUp(ctx, d, 1) }
		switch how {
		case "call":
			return absent.Call(ctx, d, how, 1)
		case "step":
			return 0, d.Do(ctx, how, send)
		}
		return 0, send(ctx)
	})
	s.WorkApp(s, a)
	for _, ref := range must(job.SendBatch(s.ctx, []string{"call", "step", "follow-up"})) {
		s.until("the attempt fails", func() bool { return len(must(ref.Status(s.ctx)).Failures) > 0 })
		status := must(ref.Status(s.ctx))
		equal(s, status.State, client.Delayed)
		says(s, status.Failures, "early.absent", "start its worker")
	}
}

func testUnknownOutcome(s scene) {
	var requests atomic.Int32
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/v1/deployments" {
			fmt.Fprint(w, `{"changes":[],"ready":["unknown.job"]}`)
			return
		}
		if r.Method == http.MethodPost {
			requests.Add(1)
		}
		w.WriteHeader(http.StatusNotFound)
		fmt.Fprint(w, `{"code":"queue_not_found","detail":"Gone.","outcome":"unknown"}`)
	}))
	defer node.Close()
	a := app.New("unknown")
	s.connect(a, node.URL, s.APIKey)
	says(s, errorOf(app.Define[int, int](a, "job").Send(s.ctx, 1)), "queue_not_found")
	equal(s, requests.Load(), 1)
}
