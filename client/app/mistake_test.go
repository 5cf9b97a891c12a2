package app_test

import (
	"context"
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
