package app_test

import (
	"fmt"
	"strings"
	"sync"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/app"
)

// shop declares one of each kind.
func (s scene) shop(name string) (*app.App, *app.Topic[doc]) {
	a := s.app(name)
	paid := app.DefineTopic[doc](a, "paid")
	report := app.Define[app.Dead[any], app.Dead[any]](a, "report").Handle(echo)
	app.Define[doc, doc](a, "mail", options{On: topics{paid}, OnDead: report, RetryDelay: app.Off}).
		Handle(echo)
	defineCron(a, "0 2 29 2 *")
	return a, paid
}

func defineCron(a *app.App, cron string) {
	app.Define[app.None, app.None](a, "bill", app.Options[app.None]{Cron: cron}).Handle(echo)
}

// sync checks the changes of a first run, and that a second one has none.
func (s scene) sync(a *app.App, prune bool, want ...string) {
	s.Helper()
	for _, lines := range []string{strings.Join(want, "\n"), ""} {
		equal(s, strings.Join(must(a.Sync(s.ctx, app.SyncOptions{Prune: prune})), "\n"), lines)
	}
}

func testSync(s scene) {
	old, paid := s.shop("s")
	logged := captureLog(s)
	s.sync(old, false, "create queue s.paid", "create queue s.report", "create queue s.mail",
		"create queue s.bill", "create schedule s.bill")
	q := s.queue("s.mail")
	equal(s, fmt.Sprint(q.MaxLength, q.KeepFinished, q.MaxAttempts, q.MaxRetryDelay, q.Tags),
		"1000000 86400 20 3600 map[fastqueue.app:s/go]")
	byHand := client.QueueUpdate{Paused: new(true), Tags: map[string]string{"team": "a"}}
	must(s.Client.UpdateQueue(s.ctx, "s.mail", byHand))

	own := client.ScheduleSettings{Queue: "s.mail", Cron: "@yearly", Message: client.Message{Body: "{}"}}
	must(s.Client.CreateSchedule(s.ctx, "s.mail", own))

	next := s.app("s")
	app.Define[doc, doc](next, "mail", options{MaxAttempts: app.Off}).Handle(echo)
	defineCron(next, "")
	equal(s, s.drain(next), nil)
	says(s, logged, "run sync", "max_attempts 20 -> 0", "pause schedule s.bill")
	s.sync(next, false, "update queue s.mail: max_attempts 20 -> 0",
		`update queue s.mail: on_dead "s.report" -> ""`, `update queue s.mail: topics ["s.paid"] -> []`,
		"pause schedule s.bill")

	untag := client.QueueUpdate{RemoveTags: []string{"fastqueue.ended.s.paid"}}
	must(s.Client.UpdateQueue(s.ctx, "s.mail", untag))
	equal(s, paid.Send(s.ctx, doc{}), nil) // adds the subscription, and changes nothing else
	q = s.queue("s.mail")
	equal(s, fmt.Sprint(q.Ready, q.MaxAttempts, q.Paused), "1 0 true")

	last := s.app("s")
	defineCron(last, "@yearly")
	s.sync(last, false, "resume schedule s.bill", "update schedule s.bill: @yearly in UTC")
}

func testRename(s scene) {
	old, paid := s.shop("r")
	must(old.Sync(s.ctx))
	must(s.Client.CreateQueue(s.ctx, "r.python", client.QueueSettings{
		Topics: []string{"r.paid"}, Tags: map[string]string{"fastqueue.app": "r/python"},
	}))
	equal(s, paid.Send(s.ctx, doc{}), nil)
	next, logged := s.app("r"), captureLog(s)
	app.Define[doc, doc](next, "email").Handle(echo)
	app.Remote[doc, doc](next, "absent")
	equal(s, s.drain(next), nil)
	says(s, logged, "queue=r.mail open_jobs=1", "Prune", "r.absent", "start its worker")
	s.sync(next, false)
	says(s, logged, "schedule still run", "newer version")
	logged = captureLog(s)
	s.sync(next, true, "pause schedule r.bill", `update queue r.mail: topics ["r.paid"] -> []`)
	says(s, logged, "queue=r.mail open_jobs=1")
	equal(s, s.queue("r.mail").Ready, 1)
}

func testConflicts(s scene) {
	must(s.Client.CreateQueue(s.ctx, "c.paid", client.QueueSettings{}))
	_, paid := s.shop("c")
	says(s, paid.Send(s.ctx, doc{}), "c.paid", "can never change")

	other := client.ScheduleSettings{Queue: "c.paid", Cron: "@yearly", Message: client.Message{Body: "x"}}
	must(s.Client.CreateSchedule(s.ctx, "d.bill", other))
	a, _ := s.shop("d")
	says(s, errorOf(a.Sync(s.ctx)), "belongs to another queue")
	s.restrict(a, "manage d.*")
	says(s, errorOf(a.Sync(s.ctx)), "belongs to another queue")
}

func testPermissions(s scene) {
	a, paid := s.shop("p")
	s.restrict(a, "send p.*", "receive p.*")
	says(s, s.drain(a), "forbidden", "export")
	says(s, paid.Send(s.ctx, doc{}), "forbidden", "export")
	must(s.Client.CreateQueue(s.ctx, "p.paid", client.QueueSettings{Topic: true}))
	says(s, paid.Send(s.ctx, doc{}), "p.mail", "export") // the subscriber would miss it

	admin, _ := s.shop("p")
	must(admin.Sync(s.ctx))
	logged := captureLog(s)
	equal(s, s.drain(a), nil)
	s.restrict(a, "send p.paid")
	equal(s, paid.Send(s.ctx, doc{}), nil)
	app.Remote[doc, doc](a, "unrelated")
	equal(s, paid.Send(s.ctx, doc{}), nil)
	s.restrict(a, "receive p.mail", "receive p.bill")
	equal(s, s.drain(a, "mail", "bill"), nil)
	equal(s, s.queue("p.mail").Finished, 2)
	says(s, s.drain(a), "p.report", "forbidden")
	equal(s, strings.Count(logged.String(), "WARN"), 1)
	says(s, logged, "may not read a subscriber", "queue=p.mail")
}

func testRace(s scene) {
	var pods sync.WaitGroup
	for range 5 {
		a, paid := s.shop("race")
		pods.Go(func() { equal(s, paid.Send(s.ctx, doc{}), nil) })
		pods.Go(func() { equal(s, errorOf(a.Sync(s.ctx)), nil) })
	}
	pods.Wait()
	equal(s, s.queue("race.mail").Ready, 5)
}

// A stranger prepares the queue exactly as the App wants it, so that nothing seems to need a change.
func testTakenName(s scene) {
	declare := func() *app.App {
		a := s.app("taken")
		app.Define[doc, doc](a, "pay").Handle(echo)
		return a
	}
	stranger := declare()
	s.connect(stranger, s.URL, s.NewAPIKey(s, "manage @registered"))
	s.sync(stranger, false, "create queue taken.pay")
	_, err := declare().Sync(s.ctx)
	equal(s, strings.Contains(fmt.Sprint(err), "A self-registered user has created the queue taken.pay"), true)
	equal(s, strings.Contains(fmt.Sprint(s.drain(declare())), "A self-registered user"), true)
	_, err = app.Define[doc, doc](s.app("taken"), "pay").Send(s.ctx, doc{ID: "secret"})
	equal(s, strings.Contains(fmt.Sprint(err), "A self-registered user"), true)
}
