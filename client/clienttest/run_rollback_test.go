package clienttest_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/clienttest"
)

func TestRunRollsBack(t *testing.T) {
	type rest = func(context.Context, client.Delivery) error
	ship := func(err error) rest {
		return func(ctx context.Context, d client.Delivery) error {
			return d.Do(ctx, "ship", func(context.Context) error { return err }, client.Commit(), client.Attempts(1))
		}
	}
	call := func(children ...client.Message) rest {
		return func(ctx context.Context, d client.Delivery) error {
			_, err := client.CallManyWith[any](ctx, d, "deliver", "carrier", children, client.Commit())
			return err
		}
	}
	careless := func(ctx context.Context, d client.Delivery) error {
		_ = d.Wait(client.WithoutStop(ctx), "approval", time.Hour)
		return nil
	}
	twice := func(ctx context.Context, d client.Delivery) error {
		return errors.Join(call()(ctx, d), ship(nil)(ctx, d))
	}
	restart := func(ctx context.Context, d client.Delivery) error { return d.Restart(ctx, "2") }
	parcel, down, none := client.Message{Body: "1"}, errors.New("down"), clienttest.WithMaxRestarts(1)
	const refunded, held = "dead false, sent 1, held 0: ", "dead true, sent 0, held 1: "
	const settled = "dead false, sent 0, held 0: "
	for _, test := range []struct {
		rest   rest
		option clienttest.RunOption
		want   string
	}{
		{ship(nil), none, settled + "<nil>"},
		{call(), none, settled + "<nil>"},
		{call(parcel), clienttest.WithChildren("deliver", 1), settled + "<nil>"},
		{ship(nil), clienttest.WithStopBefore("charge", ""), settled + `the job was stopped at "charge"`},
		{ship(nil), clienttest.WithStopBefore("ship", "why"), refunded + `the job was stopped at "ship": why`},
		{call(parcel), clienttest.WithStop("deliver", ""), refunded + "the job was stopped"},
		{careless, clienttest.WithStop("approval", ""), refunded + "the job was stopped"},
		{ship(client.GiveUp(down)), none, refunded + `step "ship" has failed: down`},
		{ship(errors.Join(client.GiveUp(down), nil)), none, refunded},
		{ship(errors.Join(client.GiveUp(down), down)), none, held + "commit_unknown: "},
		{ship(down), none, held + "commit_unknown: "},
		{call(parcel), clienttest.WithChildren("deliver", down), held + "commit_unknown: "},
		{careless, none, held + "not_committed: "},
		{restart, none, held + "not_committed: "},
		{twice, none, "dead true, sent 0, held 0: invalid_step: "},
	} {
		a := clienttest.Run(t.Context(), client.Delivery{}, func(ctx context.Context, d client.Delivery) error {
			refund := client.OnRollback("refunds", client.Message{Body: d.TurnID()})
			if err := d.Do(ctx, "charge", func(context.Context) error { return nil }, refund); err != nil {
				return err
			}
			return test.rest(ctx, d)
		}, test.option)
		got := fmt.Sprintf("dead %t, sent %d, held %d: %v", a.Dead, len(a.Compensations), len(a.Held), a.Err)
		if !strings.HasPrefix(got, test.want) || a.RolledBack != strings.HasPrefix(got, refunded) {
			t.Errorf("got %s (rolled back: %t), want %s", got, a.RolledBack, test.want)
		}
	}
}

func TestRunChangesTheTurnID(t *testing.T) {
	a := clienttest.Run(t.Context(), client.Delivery{MessageID: "j"}, func(ctx context.Context, d client.Delivery) error {
		return d.Restart(ctx, d.TurnID())
	}, clienttest.WithMaxRestarts(3))
	if got := fmt.Sprint(a.Restarts); got != "[j j-1 j-2]" {
		t.Error(got)
	}
}
