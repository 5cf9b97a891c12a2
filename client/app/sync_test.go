package app_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"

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
	old, _ := s.shop("s")
	logged := captureLog(s)
	s.sync(old, false, "create queue s.paid", "create queue s.report", "create queue s.bill",
		"create queue s.mail", "create schedule s.bill")
	q := s.queue("s.mail")
	equal(s, fmt.Sprint(q.MaxLength, q.KeepFinished, q.MaxAttempts, q.RetryDelay, q.Topics), "1000000 86400 20 0 [s.paid]")
	equal(s, q.Tags["fastqueue.app"]+" "+q.OnDead, "s/go s.report")

	next := s.app("s")
	app.Define[doc, doc](next, "report", options{MaxAttempts: app.Off}).Handle(echo)
	app.Remote[doc, doc](next, "mail")
	equal(s, s.drain(next), nil)
	says(s, logged, "WARN", "Run sync", "max_attempts: 20 -> 0", "No job type handles s.bill")
	s.sync(next, false, "update queue s.report: max_attempts: 20 -> 0")
	s.sync(next, true, "update schedule s.bill: paused: false -> true")
}

// A worker's start and any number of first sends need one deployment each.
func testRequests(s scene) {
	var deployments, others atomic.Int32
	proxy := httputil.NewSingleHostReverseProxy(must(url.Parse(s.URL)))
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/v1/deployments" {
			deployments.Add(1)
		} else if strings.HasPrefix(r.URL.Path, "/v1/schedules") || r.URL.Path == "/v1/queues" {
			others.Add(1)
		}
		proxy.ServeHTTP(w, r)
	}))
	s.Cleanup(node.Close)
	a := app.New("many")
	var jobs []*app.Job[doc, doc]
	for i := range 20 {
		jobs = append(jobs, app.Define[doc, doc](a, fmt.Sprint("job", i)).Handle(echo))
	}
	s.connect(a, node.URL, s.APIKey)
	var senders sync.WaitGroup
	for range 50 {
		senders.Go(func() { must(jobs[0].Send(s.ctx, doc{})) })
	}
	senders.Wait()
	must(jobs[1].Send(s.ctx, doc{}))
	equal(s, deployments.Load(), 1)

	equal(s, s.Client.DeleteQueue(s.ctx, "many.job1"), nil)
	must(jobs[1].Send(s.ctx, doc{}))
	equal(s, deployments.Load(), 2)

	s.connect(a, node.URL, s.APIKey)
	equal(s, s.drain(a), nil)
	must(jobs[2].Send(s.ctx, doc{}))
	equal(s, fmt.Sprint(deployments.Load(), others.Load()), "3 0")
}

func testPermissions(s scene) {
	a, paid := s.shop("p")
	s.restrict(a, "send p.*", "receive p.*")
	says(s, s.drain(a), "forbidden", "export")
	says(s, paid.Send(s.ctx, doc{}), "forbidden", "export")
	must(s.Client.CreateQueue(s.ctx, "p.paid", client.QueueSettings{Topic: true}))
	says(s, paid.Send(s.ctx, doc{}), "p.report", "export") // the subscriber, which needs that queue, would miss it

	admin, _ := s.shop("p")
	must(admin.Sync(s.ctx))
	logged := captureLog(s)
	equal(s, s.drain(a), nil)
	s.restrict(a, "send p.paid")
	equal(s, paid.Send(s.ctx, doc{}), nil)
	app.Remote[doc, doc](a, "unrelated") // the next send asks the node again
	equal(s, paid.Send(s.ctx, doc{}), nil)
	s.restrict(a, "receive p.mail", "receive p.bill")
	equal(s, s.drain(a, "mail", "bill"), nil)
	equal(s, s.queue("p.mail").Finished, 2)
	says(s, s.drain(a), "p.report", "forbidden")
	equal(s, strings.Count(logged.String(), "WARN"), 1)
	says(s, logged, "may not read the subscriber p.mail")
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
