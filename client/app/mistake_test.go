package app_test

import (
	"context"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/app"
	"github.com/fastqueue/fastqueue/client/clienttest"
)

func testLateHandler(s scene) {
	a := s.app("late")
	app.Define[int, int](a, "first").Handle(echo)
	equal(s, s.drain(a), nil)
	second := app.Define[int, int](a, "second").Handle(echo) // no worker runs
	s.WorkApp(s, a)
	must(must(second.Send(s.ctx, 1)).Result(s.ctx))
	defer func() { says(s, recover(), "late.third", "call Define and Handle first") }()
	app.Define[int, int](a, "third").Handle(echo)
}

func TestAValueThatJSONChangesIsRefused(t *testing.T) {
	a := app.New("values")
	undo := app.Define[doc, string](a, "undo")
	job := app.Define[string, string](a, "job")
	job.Handle(func(ctx context.Context, d client.Delivery, place string) (string, error) {
		if place == "compensation" {
			return "", d.Do(ctx, "x", func(context.Context) error { panic("the step has run") }, undo.OnRollback(doc{ID: "\xff"}))
		}
		return "\xff", nil
	})
	for _, place := range []string{"compensation", "result"} {
		_, attempt := clienttest.RunJob(t.Context(), job, place)
		says(t, attempt.Err, "not UTF-8")
		equal(t, attempt.Dead, true)
	}
}

func testMissingKey(s scene) {
	s.Setenv("FASTQUEUE_STRICT", "1")
	logged, a := captureLog(s), s.app("keyless")
	once := app.Define[doc, doc](a, "once", options{Key: docID, IfExists: "once"}).Handle(echo)
	app.Define[doc, doc](a, "ignore", options{Key: docID, IfExists: "ignore"}).Handle(echo)
	warningsAfter := func(name string) int {
		remote := app.Remote[doc, doc](s.app("keyless"), name)
		refs := must(remote.SendBatch(s.ctx, []doc{{ID: "1"}, {ID: "1"}}))
		equal(s, s.drain(a), nil)
		equal(s, must(refs[1].Result(s.ctx)).ID, "1")
		return strings.Count(logged.String(), "code=missing_key")
	}
	topic := app.DefineTopic[doc](a, "topic")
	must(once.Send(s.ctx, doc{ID: "1"}))
	must(s.Client.UpdateQueue(s.ctx, once.Queue(), client.QueueUpdate{Topics: []string{topic.Queue()}}))
	equal(s, topic.Send(s.ctx, doc{ID: "1"}), nil)
	equal(s, s.queue(once.Queue()).Ready, 2)
	clienttest.RunJob(s.ctx, once, doc{ID: "1"})
	equal(s, warningsAfter("ignore"), 0)
	s.Setenv("FASTQUEUE_SILENCE", "call_order,missing_key")
	equal(s, warningsAfter("once"), 0)
	s.Setenv("FASTQUEUE_SILENCE", "")
	a = s.app("keyless")
	app.Define[doc, doc](a, "once", options{Key: docID, IfExists: "once"}).Handle(echo)
	equal(s, warningsAfter("once"), 1)
	says(s, logged, "WARN fastqueue: a job has no key", "queue=keyless.once")
}
