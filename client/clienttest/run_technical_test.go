package clienttest_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/app"
	"github.com/fastqueue/fastqueue/client/clienttest"
)

func TestRunHoldsTechnicalFailures(t *testing.T) {
	down, refused := errors.New("down"), client.GiveUp(errors.New("refused"))
	order := func(failure error) func(context.Context, client.Delivery, int) (int, error) {
		return func(ctx context.Context, d client.Delivery, _ int) (int, error) {
			refund := client.OnRollback("refunds", client.Message{Body: "1"})
			if err := d.Do(ctx, "book", func(context.Context) error { return failure }, refund, client.Attempts(1)); err != nil {
				return 0, err
			}
			return client.CallWithin[int](ctx, d, "pack", "packers", client.Message{Body: "1"}, time.Hour)
		}
	}
	for _, test := range []struct {
		step, child error
		isHeld      bool
	}{
		{down, nil, true}, {nil, down, true},
		{refused, nil, false}, {nil, refused, false}, {nil, clienttest.ErrTimeout, false},
	} {
		job := app.Define[int, int](app.New("shop"), "order").Handle(order(test.step))
		_, a := clienttest.RunJob(t.Context(), job, 1, clienttest.WithChildren("pack", test.child))
		want := "false true 0 1"
		if test.isHeld {
			want = "true false 1 0"
		}
		if got := fmt.Sprint(a.Dead, a.RolledBack, len(a.Held), len(a.Compensations)); got != want {
			t.Errorf("%+v: got %s, want %s", test, got, want)
		}
	}
}

func TestRunDeliversAStopAfterADeclinedCommit(t *testing.T) {
	a := clienttest.Run(t.Context(), client.Delivery{}, func(ctx context.Context, d client.Delivery) error {
		_ = d.Do(ctx, "charge", func(context.Context) error { return client.GiveUp(nil) }, client.Commit())
		if err := d.Wait(ctx, "dunning", time.Hour); !client.IsFailure(err) {
			return err
		}
		d.SetResult("cleaned up")
		return nil
	}, clienttest.WithStop("dunning", ""))
	if a.Result != "cleaned up" {
		t.Errorf("got %+v", a)
	}
}
