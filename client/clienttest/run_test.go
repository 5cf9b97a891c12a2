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

func ExampleRun() {
	charge := client.JSONJob(func(ctx context.Context, d client.Delivery, cents int) (string, error) {
		d.Send("receipts", client.Message{Body: fmt.Sprint(cents, " cents")})
		return "paid", d.SetProgress("charged")
	})

	attempt := clienttest.Run(context.Background(), client.Delivery{Body: "1999"}, charge)
	fmt.Println(attempt.Err, attempt.Result, attempt.Progress, attempt.FollowUps[0].Message.Body)
	// Output: <nil> "paid" [charged] 1999 cents
}

func TestRunFailsLikeAWorker(t *testing.T) {
	broken := errors.New("broken")
	for name, tc := range map[string]struct {
		job        func(client.Delivery) error
		last, dead bool
		reason     string
	}{
		"error":    {job: func(client.Delivery) error { return broken }, reason: "broken"},
		"last":     {job: func(client.Delivery) error { return broken }, last: true, dead: true, reason: "broken"},
		"give up":  {job: func(client.Delivery) error { return client.GiveUp(broken) }, dead: true, reason: "broken"},
		"snooze":   {job: func(client.Delivery) error { return client.RetryAfter(time.Hour, nil) }, last: true, reason: "retry after"},
		"panic":    {job: func(client.Delivery) error { panic("broken") }, reason: "panic: broken"},
		"result":   {job: func(d client.Delivery) error { d.SetResult("\xff"); return nil }, dead: true, reason: "UTF-8"},
		"not text": {job: func(d client.Delivery) error { d.Send("q", client.Message{Body: "\xff"}); return nil }, dead: true, reason: "UTF-8"},
		"too many": {dead: true, reason: "too many", job: func(d client.Delivery) error {
			for range client.MaxFanOut {
				d.Send("q", client.Message{Body: "x"})
			}
			return nil
		}},
	} {
		a := clienttest.Run(t.Context(), client.Delivery{LastAttempt: tc.last}, func(_ context.Context, d client.Delivery) error {
			d.Send("q", client.Message{Body: "x"})
			return tc.job(d)
		})
		if a.Err == nil || !strings.Contains(a.Err.Error(), tc.reason) || a.Dead != tc.dead || len(a.FollowUps) > 0 ||
			(a.RetryAfter != nil) != (name == "snooze") {
			t.Errorf("%s: got %+v", name, a)
		}
	}
}
