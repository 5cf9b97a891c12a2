package client_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/internal/apphook"
)

// branches runs each handler in a goroutine of its own, in a fixed order.
func branches(all ...handler) handler {
	return func(ctx context.Context, d client.Delivery) (err error) {
		done := make(chan error)
		for _, branch := range all {
			go func() { done <- branch(ctx, d) }()
			err = errors.Join(err, <-done)
		}
		return err
	}
}

func TestCheckComparesRecords(t *testing.T) {
	m := client.Peeked{Waiting: &client.Waiting{Kind: client.KindSleep, Name: "cool"}, Steps: []client.StepEntry{
		{Kind: client.KindCompensation, Name: "charge", Queue: "refunds", Value: `{"a":1,"b":2}`},
		{Kind: client.KindStep, Name: "charge"}, {Kind: client.KindStep, Name: "pack"},
	}}
	charge := func(body string) handler {
		return func(ctx context.Context, d client.Delivery) error {
			return d.Do(ctx, "charge", nil, client.OnRollback("refunds", client.Message{Body: body}))
		}
	}
	var ran []string
	code := func(words string) handler { return program(words, &ran) }
	same, wait := charge(`{"b": 2, "a": 1}`), code("pack ~cool")
	careless := func(ctx context.Context, d client.Delivery) error {
		return errors.Join(code("new")(ctx, d), wait(ctx, d))
	}
	for _, test := range []struct {
		job   handler
		want  string
		notes int
	}{
		{branches(wait, same, code("unsaved")), "<nil>", 0},
		{branches(code("unsaved"), code("~other"), same, wait), "<nil>", 0},
		{branches(same, code("~cool")), "code_changed", 1},
		{wait, `does not reach "charge"`, 0},
		{branches(charge(`{"a":1}`), wait), `the payload {"a":1}`, 0},
		{branches(charge(`{"a":1,"b":2,"new":""}`), wait), "<nil>", 0},
		{branches(charge(`{"a":1,"b":2,"new":"x"}`), wait), `"new":"x"`, 0},
		{branches(same, careless), `step "new" is not saved`, 0},
	} {
		log := collectLog(t)
		var got string
		synctest.Test(t, func(t *testing.T) { got = fmt.Sprint(apphook.Replay(t.Context(), m, test.job)) })
		wantEqual(t, got+" has "+test.want, strings.Contains(got, test.want), true)
		wantEqual(t, "notes", log.logged("would run again", "pack"), test.notes)
	}
	wantEqual(t, "steps that ran", len(ran), 0)
}

func TestCheckEndsAHang(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		err := apphook.Replay(t.Context(), client.Peeked{}, func(ctx context.Context, _ client.Delivery) error {
			<-ctx.Done()
			return nil
		})
		wantEqual(t, "error", fmt.Sprint(err), "hangs outside its steps for 30s")
	})
}

func TestCheckFindsARenamedParallelStep(t *testing.T) {
	m := client.Peeked{Steps: []client.StepEntry{
		{Kind: client.KindStep, Name: "charge", Parallel: true}, {Kind: client.KindStep, Name: "pack", Parallel: true},
	}}
	synctest.Test(t, func(t *testing.T) {
		wantEqual(t, "unchanged", fmt.Sprint(apphook.Replay(t.Context(), m, steps("pack charge ship"))), "<nil>")
		wantEqual(t, "skipped", fmt.Sprint(apphook.Replay(t.Context(), m, steps("pack ship"))), "<nil>")
		renamed := beside(steps("pack"), after(time.Millisecond, steps("pay")))
		wantText(t, "renamed", apphook.Replay(t.Context(), m, renamed), `a parallel branch, its step "charge"`)
	})
}
