package app_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/app"
	"github.com/fastqueue/fastqueue/client/clienttest"
)

func all[T any](items func(func(T, error) bool)) (list []T) {
	for item, err := range items {
		list = append(list, must(item, err))
	}
	return list
}

func testCustomerSchedules(s scene) {
	a := s.app("digests")
	digest := app.Define[doc, doc](a, "digest", options{MaxSchedules: 3, Group: customer})
	equal(s, len(all(digest.Schedules(s.ctx))), 0) // the queue does not exist yet
	ids := []string{"..", "a/b?c=d&e +%2F#", "ä@example.com"}
	for i, id := range ids {
		in := doc{ID: id, Customer: []string{"c1", "c2", "c1"}[i]}
		equal(s, digest.ScheduleFor(s.ctx, id, "0 9 * * *", in, app.ScheduleOptions{TimeZone: "Asia/Tokyo", Priority: 2}), nil)
	}
	says(s, digest.ScheduleFor(s.ctx, "fourth", "0 9 * * *", doc{Customer: "c1"}), client.CodeLimitReached, "max_schedules")
	says(s, digest.ScheduleFor(s.ctx, ids[0], "daily", doc{Customer: "c1"}), client.CodeInvalid, "cron")
	says(s, digest.ScheduleFor(s.ctx, ids[0], "0 9 * * *", doc{}), "Group function of digests.digest")
	equal(s, len(all(digest.Schedules(s.ctx, client.ScheduleGroup("c1")))), 2)
	equal(s, s.queue(digest.Queue()).Schedules, 3)

	remote := app.Remote[doc, doc](s.app("web"), digest.Queue())
	for _, id := range ids {
		one := all(remote.Schedules(s.ctx, client.ScheduleID(id)))[0]
		equal(s, one.ID, id)
		equal(s, one.Message.Priority, 2)
		equal(s, one.Next.UTC().Hour(), 0)
		equal(s, must(remote.UnscheduleFor(s.ctx, id)), true)
		equal(s, must(remote.UnscheduleFor(s.ctx, id)), false)
	}
	missing := app.Remote[doc, doc](a, "missing")
	says(s, missing.ScheduleFor(s.ctx, "a", "@daily", doc{}), "another program creates it")
}

func testLabels(s scene) {
	a := s.app("story", app.Defaults{Labels: []string{"order", "group"}})
	paid := app.DefineTopic[doc](a, "paid")
	private := app.DefineTopic(a, "private", options{Labels: []string{}})
	ship := app.Define[doc, doc](a, "ship").Handle(echo)
	audit := app.Define[doc, doc](a, "audit", options{Labels: []string{"region"}})
	pay := app.Define[doc, doc](a, "pay").Handle(func(ctx context.Context, d client.Delivery, in doc) (doc, error) {
		return in, ship.FollowUp(ctx, d, in)
	})
	order := client.Filter{Attributes: map[string]client.Attribute{"order": client.StringAttribute("4711")}}
	must(pay.Send(s.ctx, doc{}, app.SendOptions{Group: "story-17", Attributes: new(app.Attributes(order.Attributes))}))
	must(pay.Send(s.ctx, doc{}, app.SendOptions{Group: "story-18"}))
	must(a.Sync(s.ctx))
	equal(s, strings.Join(s.queue(ship.Queue()).Labels, " "), "group order")
	equal(s, strings.Join(s.queue(audit.Queue()).Labels, " "), "region")
	equal(s, strings.Join(s.queue(paid.Queue()).Labels, " "), "group order")
	equal(s, len(s.queue(private.Queue()).Labels), 0)
	equal(s, s.drain(a, "pay"), nil)

	var story string
	for _, job := range all(s.Client.Jobs(s.ctx, order, "story.")) {
		story += job.Queue + " " + string(job.State) + ", "
	}
	equal(s, story, "story.pay done, story.ship ready, ")
	equal(s, must(s.Client.Count(s.ctx, order)).Total, 2)
	equal(s, must(s.Client.Erase(s.ctx, "story-17")).Jobs, 2)
	equal(s, must(s.Client.Count(s.ctx, order)).Total, 0)
	equal(s, must(s.Client.Count(s.ctx, client.Filter{State: client.AnyState}, "story.")).Total, 2)
}

// The job type also has a Cron, whose key must not make the runs of two customers duplicates.
func TestEachCustomerGetsThePlannedTime(t *testing.T) {
	if testing.Short() {
		t.Skip("runs a node")
	}
	node, a := clienttest.Start(t), app.New("planned")
	runs := make(chan string, 10)
	digest := app.Define[app.None, app.None](a, "digest", app.Options[app.None]{Cron: "@daily", MaxSchedules: 2})
	digest.Handle(func(_ context.Context, d client.Delivery, _ app.None) (app.None, error) {
		runs <- d.Group() + " " + d.Planned.Format("15:04 -07:00")
		return nil, nil
	})
	node.Bind(t, a)
	for _, id := range []string{"ada", "bob"} {
		equal(t, digest.ScheduleFor(t.Context(), id, "0 9 * * *", nil, app.ScheduleOptions{TimeZone: "Asia/Kolkata", Group: id}), nil)
	}
	next := *all(digest.Schedules(t.Context()))[1].Next
	node.Advance(t, next.Sub(node.Advance(t, 0)).Truncate(time.Second)+time.Minute)
	equal(t, a.Work(t.Context(), app.WorkOptions{UntilEmpty: true}), nil)
	if len(runs) != 2 {
		t.Fatalf("%d jobs have run", len(runs))
	}
	says(t, <-runs+<-runs, "ada 09:00 +05:30", "bob 09:00 +05:30")
}

func TestCustomerSchedulesWithoutANode(t *testing.T) {
	ctx, a := t.Context(), app.New("shop")
	digest := app.Define[int, string](a, "digest").Handle(func(_ context.Context, d client.Delivery, _ int) (string, error) {
		return d.Planned.Format(time.DateOnly), nil
	})
	day, _ := clienttest.RunJob(ctx, digest, 7, clienttest.WithPlanned(must(time.Parse(time.RFC3339, "2027-01-06T01:00:00+09:00"))))
	equal(t, day, "2027-01-06")

	recording := clienttest.Record(t, a)
	equal(t, digest.ScheduleFor(ctx, "ada", "@daily", 7, app.ScheduleOptions{TimeZone: "Asia/Tokyo"}), nil)
	must(digest.UnscheduleFor(ctx, "bob"))
	says(t, digest.ScheduleFor(ctx, "", "@daily", 7), "the ID of the schedule")
	actions := recording.Actions()
	equal(t, len(actions), 2)
	equal(t, actions[0], clienttest.Action{Queue: "shop.digest", Kind: "schedule", ID: "ada", Value: "7", Cron: "@daily", TimeZone: "Asia/Tokyo"})
	equal(t, actions[1], clienttest.Action{Queue: "shop.digest", Kind: "unschedule", ID: "bob"})
}
