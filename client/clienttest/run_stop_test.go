package clienttest_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/clienttest"
)

func ExampleWithStop() {
	checkout := func(ctx context.Context, d client.Delivery) error {
		if err := d.Do(ctx, "ask", func(context.Context) error {
			d.Send("mails", client.Message{Body: "please approve"})
			return nil
		}); err != nil {
			return err
		}
		answer, _, err := client.WaitAny[string](ctx, d, []string{"approve", "reject"}, 72*time.Hour)
		if answer == "approve" {
			_, err = client.CallWithin[any](ctx, d, "ship", "shipping", client.Message{Body: d.Body}, time.Hour)
		}
		if answer == "reject" || client.IsFailure(err) {
			refund := func(context.Context) error { fmt.Println("refund"); return nil }
			if err := d.Do(ctx, "refund", refund); err != nil {
				return err
			}
		}
		return err
	}

	d, approve := client.Delivery{Body: "order 17"}, clienttest.WithSignal("approve", "ada")
	a := clienttest.Run(context.Background(), d, checkout, approve, clienttest.WithStop("ship", "customer"))
	fmt.Println(len(a.Sent), a.Stopped, a.Err)
	a = clienttest.Run(context.Background(), d, checkout, approve, clienttest.WithChildren("ship", clienttest.ErrTimeout))
	fmt.Println(len(a.Sent), a.Dead, a.Err)
	// Output:
	// refund
	// 1 true the job was stopped at "ship": customer
	// refund
	// 1 true child 0 of call "ship" has failed: timeout
}

func TestRunFollowsRestarts(t *testing.T) {
	loop := func(ctx context.Context, d client.Delivery) error {
		turn, _ := client.WaitFor[client.Text](client.WithoutStop(ctx), d, "turn", 0)
		d.Send("mails", client.Message{Body: d.Body})
		return d.Restart(ctx, d.Body+string(turn))
	}
	d := client.Delivery{Body: "0", Steps: []client.StepEntry{
		{Kind: client.KindSignal, Name: "turn", Value: "1"}, {Kind: client.KindSignal, Name: "turn", Value: "2"},
	}}
	for want, option := range map[string]clienttest.RunOption{
		"[01 012 012] 3 0 the job restarts more than 3 times": clienttest.WithMaxRestarts(3),
		`[01 012 012] 3 0 the job was stopped at "restart"`:   clienttest.WithStop("turn", ""),
		`[] 0 0 the job was stopped at "restart"`:             clienttest.WithStop("restart", ""),
	} {
		a := clienttest.Run(t.Context(), d, loop, option)
		if got := fmt.Sprint(a.Restarts, len(a.Sent), len(a.FollowUps), a.Err); !strings.HasPrefix(got, want) {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestStopSparesTheCallsOfACleanUp(t *testing.T) {
	pages := func(ctx context.Context, d client.Delivery) error {
		for _, call := range [][2]string{{"page 0", "pages"}, {"refund", "refunds"}, {"release", "seats"}, {"page 1", "pages"}} {
			_, err := client.CallWithin[any](ctx, d, call[0], call[1], client.Message{Body: "1"}, time.Hour)
			if err != nil && (call[0] != "page 0" || !client.IsFailure(err)) {
				return err
			}
		}
		return nil
	}
	a := clienttest.Run(t.Context(), client.Delivery{Body: "1"}, pages, clienttest.WithStop("refund", ""),
		clienttest.WithChildren("page 0", clienttest.ErrTimeout), clienttest.WithChildren("refund", 1), clienttest.WithChildren("release", 1))
	if !a.Stopped || len(a.Children) != 3 {
		t.Errorf("the job has sent %d children, and ends with %v", len(a.Children), a.Err)
	}
}

func TestLoopThatSwallowsItsStopIsDead(t *testing.T) {
	remind := func(ctx context.Context, d client.Delivery) error {
		for range 3 {
			if _, err := client.WaitFor[string](ctx, d, "answer", time.Hour); !client.IsFailure(err) {
				return err
			}
		}
		return nil
	}
	a := clienttest.Run(t.Context(), client.Delivery{Body: "1"}, remind, clienttest.WithStop("answer", ""))
	if !a.Dead || !strings.Contains(fmt.Sprint(a.Err), "stop_swallowed") {
		t.Errorf("dead is %t, and the error %v", a.Dead, a.Err)
	}
}
