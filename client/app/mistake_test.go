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
	s.Setenv("FASTQUEUE_STRICT", "1")
	a := s.app("late")
	app.Define[int, int](a, "first").Handle(echo)
	equal(s, s.drain(a), nil)
	second := app.Define[int, int](a, "second").Handle(echo) // no worker runs
	s.WorkApp(s, a)
	must(must(second.Send(s.ctx, 1)).Result(s.ctx))
	defer func() { says(s, recover(), "late.third", "[declared_late at ", "mistake_test.go:") }()
	app.Define[int, int](a, "third").Handle(echo)
}

func TestStrictModeFailsOnlyTheAttemptOfAJobType(t *testing.T) {
	t.Setenv("FASTQUEUE_STRICT", "1")
	captureLog(t)
	a := app.New("strict")
	child := app.Define[doc, string](a, "child", options{Key: docID, IfExists: "once"})
	job := app.Define[string, string](a, "job")
	job.Handle(func(ctx context.Context, d client.Delivery, mistake string) (string, error) {
		switch mistake {
		case "call":
			return child.Call(ctx, d, "x", doc{ID: "1"})
		case "undo":
			return "", d.Do(ctx, "x", func(context.Context) error { return nil }, child.OnRollback(doc{ID: "\xff"}))
		}
		return "\xff", nil
	})
	for mistake, code := range map[string]string{"call": "once_in_child", "undo": "value_changes", "result": "value_changes"} {
		_, attempt := clienttest.RunJob(t.Context(), job, mistake)
		says(t, attempt.Err, "["+code+" at ", "mistake_test.go:")
		equal(t, attempt.Dead, false)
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
