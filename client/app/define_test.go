package app_test

import (
	"context"
	"encoding/json"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/app"
	"github.com/fastqueue/fastqueue/client/clienttest"
)

func panicOf(f func()) (value any) {
	defer func() { value = recover() }()
	f()
	return nil
}

func TestBadDeclarations(t *testing.T) {
	a := app.New("a")
	topic := app.DefineTopic[doc](a, "taken")
	for want, o := range map[string]options{
		"RatePeriod is 3.6µs": {RatePeriod: 3600},
		"TimeLimit is 60ns":   {TimeLimit: 60},
		"use app.Off":         {MaxAttempts: -1},
		"a Key needs":         {Key: docID},
		"they need a Key":     {Debounce: time.Second},
		`one of ["once"`:      {Key: docID, IfExists: "onec"},
		"Debounce excludes":   {Key: docID, IfExists: "once", Debounce: time.Second},
		"FIFO excludes":       {Key: docID, Debounce: time.Second, FIFO: true},
		"to the topic":        {On: topics{topic}, Group: customer},
		"no payload":          {Cron: "@daily"},
		"Cron excludes":       {Cron: "@daily", Group: customer},
		"needs Cron":          {TimeZone: "UTC"},
		"OnDead needs":        {OnDead: app.Define[doc, doc](a, "plain")},
		"Dead[app_test.doc]":  {OnDead: app.Define[app.Dead[mail], doc](a, "other")},
	} {
		says(t, panicOf(func() { app.Define[doc, doc](app.New("a"), "job", o) }), want)
	}
	for want, declare := range map[string]func(){
		"twice":          func() { app.Define[doc, doc](a, "taken") },
		"letters":        func() { app.Define[doc, doc](a, "a b") },
		"80 bytes":       func() { app.Define[doc, doc](a, strings.Repeat("x", 79)) },
		"remote option":  func() { app.Remote[doc, doc](a, "r", options{MaxAttempts: 1}) },
		"topic option":   func() { app.DefineTopic(a, "t", options{Cron: "@daily"}) },
		"default option": func() { app.New("a", app.Defaults{Cron: "@daily"}) },
		"already":        func() { app.Define[doc, doc](a, "h").Handle(echo).Handle(echo) },
	} {
		says(t, panicOf(declare), want)
	}
	says(t, panicOf(func() { app.DefineTopic(a, "k", options{Key: docID}) }), "DeduplicationWindow")
}

func TestMistakesBeforeAnyRequest(t *testing.T) {
	t.Setenv("FASTQUEUE_URL", "not an address")
	a, ctx := app.New("a"), t.Context()
	job := app.Define[doc, doc](a, "job", options{Group: customer})
	in := doc{"1", "acme"}
	says(t, errorOf(job.Send(ctx, in)), "no node in a test", "Bind")
	says(t, errorOf(a.Sync(ctx)), "no node in a test")
	says(t, errorOf(job.Send(ctx, doc{})), "Group function of a.job")
	says(t, errorOf(job.Send(ctx, in, app.SendOptions{Delay: 3600})), "3600 * time.Second")
	says(t, errorOf(job.Send(ctx, in, app.SendOptions{Key: "k"})), "IfExists")
	says(t, a.Work(ctx), "job has no handler")
	job.Handle(echo)
	says(t, a.Work(ctx, app.WorkOptions{Only: []string{"jbo"}}), `"jbo"`, `["job"]`)
	says(t, a.Work(ctx, app.WorkOptions{DrainTime: 30}), "30 * time.Second")
}

func checkPayloads[T any](t *testing.T, accepted, rejected string) {
	t.Helper()
	job := app.Define[T, T](app.New("a"), "job").Handle(echo)
	for bodies, want := range map[string]bool{accepted: true, rejected: false} {
		for body := range strings.FieldsSeq(bodies) {
			attempt := clienttest.Run(t.Context(), client.Delivery{Body: body}, job.Run)
			if (attempt.Err == nil) != want || attempt.Dead {
				t.Errorf("%s: error %v, dead %t", body, attempt.Err, attempt.Dead)
			}
		}
	}
}

func TestPayloads(t *testing.T) {
	checkPayloads[mail](t, `{} {"To":"a","new":1} {"to":"","new":1}`, `null {"ID":"1"} {"To":1} hi`)
	checkPayloads[*mail](t, `null {"To":""}`, `{"ID":"1"}`)
	checkPayloads[[]mail](t, `null [] [{"To":""}]`, `[{"ID":"1"}]`)
	checkPayloads[int](t, `0`, `null "1"`)
	checkPayloads[app.None](t, `null`, `{"ID":"1"}`)
}

// This compiles only if a handler can refer to its job type without an initialization cycle.
var countdown = app.Define[int, int](app.New("a"), "countdown")
var _ = countdown.Handle(func(ctx context.Context, d client.Delivery, n int) (int, error) {
	return countdown.Call(ctx, d, "next", n-1)
})

func TestRunJob(t *testing.T) {
	out, attempt := clienttest.RunJob(t.Context(), countdown, 3, clienttest.WithChildren("next", 7))
	equal(t, out, 7)
	equal(t, attempt.Children[0].Message.Body, "2")

	dead := app.Dead[doc]{Payload: doc{ID: "1"}, ID: "id", Queue: "q", Error: "why"}
	report := app.Define[app.Dead[doc], app.Dead[doc]](app.New("a"), "report").Handle(echo)
	got, _ := clienttest.RunJob(t.Context(), report, dead)
	equal(t, got, dead)
}

func TestUntypedNoticeTakesText(t *testing.T) {
	report := app.Define[app.Dead[any], any](app.New("a"), "report")
	report.Handle(func(_ context.Context, _ client.Delivery, dead app.Dead[any]) (any, error) {
		return dead.Payload, nil
	})
	for body, want := range map[string]string{`{oops`: `"{oops"`, `[1]`: `[1]`} {
		equal(t, clienttest.Run(t.Context(), client.Delivery{Body: body}, report.Run).Result, want)
	}
	checkPayloads[app.Dead[string]](t, `"hi"`, `hi`)
	checkPayloads[any](t, `"hi"`, `hi`)
}

type positive int

func (p *positive) Validate() error {
	if *p <= 0 {
		return errors.New("not positive")
	}
	return nil
}

func TestValidate(t *testing.T) {
	checkPayloads[positive](t, `1`, `0`)
	checkPayloads[*positive](t, `1 null`, `0`)
	checkPayloads[app.Dead[positive]](t, `0`, ``) // this may be why the job has died
	says(t, errorOf(app.Define[positive, int](app.New("a"), "job").Message(0)), "not positive")
}

func checkNil[T any](t *testing.T, want string) {
	t.Helper()
	var none T
	job := app.Define[T, T](app.New("a"), "job").Handle(echo)
	equal(t, must(job.Message(none)).Body, want)
	equal(t, clienttest.Run(t.Context(), client.Delivery{Body: "null"}, job.Run).Result, want)
}

func TestNilIsSentEmpty(t *testing.T) {
	checkNil[[]int](t, `[]`)
	checkNil[map[string]int](t, `{}`)
	checkNil[[]byte](t, `""`)
	checkNil[json.RawMessage](t, `null`)
	checkNil[any](t, `null`)
}
