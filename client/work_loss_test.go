package client_test

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/clienttest"
)

func wantText(t testing.TB, what string, got any, part string) {
	t.Helper()
	if !strings.Contains(fmt.Sprint(got), part) {
		t.Errorf("%s: got %v, want %s", what, got, part)
	}
}

func TestStepWithoutJSONIsDone(t *testing.T) {
	effects := 0
	var value any
	untyped := func(ctx context.Context, d client.Delivery) (err error) {
		value, err = client.Step(ctx, d, "post", func(context.Context) (any, error) { effects++; return make(chan int), nil })
		return err
	}
	typed := func(ctx context.Context, d client.Delivery) error {
		_, err := client.Step(ctx, d, "post", func(context.Context) (chan int, error) { return make(chan int), nil })
		return err
	}
	a := clienttest.Run(t.Context(), client.Delivery{}, untyped)
	wantEqual(t, "outcome", fmt.Sprint(a.Err, effects), "<nil> 1")
	wantText(t, "record", a.Steps[0].Value, `{"$unsaved":"chan int`)

	saved := client.Delivery{Steps: a.Steps, Compensates: &client.Compensated{Value: &a.Steps[0].Value}}
	wantEqual(t, "replay", clienttest.Run(t.Context(), saved, untyped).Err, nil)
	_, ofEncoding := json.Marshal(value)
	_, _, ofCompensation := client.CompensatedValue[any](saved)
	for _, err := range []error{ofEncoding, ofCompensation, clienttest.Run(t.Context(), saved, typed).Err} {
		wantText(t, "read", err, "its value was not saved (chan int")
	}
	wantText(t, "typed", clienttest.Run(t.Context(), client.Delivery{}, typed).Err, "invalid_step")
}

func TestMisspelledFieldIsNotZero(t *testing.T) {
	type Owner struct{ UserID int }
	type line struct {
		Cents int `json:"amount_cents"`
	}
	type order struct {
		Owner
		ID       string `json:"id"`
		Lines    []line
		ByName   map[string]*line
		Note     string    `json:"gift_note,omitempty"`
		Discount *int      `json:"discount_cents"`
		Due      time.Time `json:"due_at"`
	}
	job := client.JSONJob(func(context.Context, client.Delivery, order) (int, error) { return 0, nil })
	for body, missing := range map[string]string{
		`{"user_id":1}`:                                                            "UserID",
		`{"id":"order-7","_id":{"$oid":"65f0"}}`:                                   "",
		`{"lines":[{"amount_cents":1},{"amountCents":500}]}`:                       "amount_cents",
		`{"other":[{"id":{}}],"lines":[{"amount\u0043ents":5}]}`:                   "amount_cents",
		`{"lines":[{"amountCents":1,"amount_cents":1}],"user_id":1}`:               "UserID",
		`{"byname":{"a":{"AmountCents":500}}}`:                                     "amount_cents",
		`{"userid":1,"user_id":1,"giftNote":"","discountCents":1,"other":{"a":1}}`: "",
		`{"due_at":"2030-01-01T00:00:00Z","lines":[{"AMOUNT_CENTS":1},{},null]}`:   "",
	} {
		d, want := client.Delivery{Body: body}, "<nil>"
		if missing != "" {
			want = fmt.Sprintf("lacks the field %q", missing)
		}
		wantText(t, body, clienttest.Run(t.Context(), d, job).Err, want)
	}
}

func TestSwallowedRetryFailsTheAttempt(t *testing.T) {
	settings := client.QueueSettings{MaxAttempts: 1}
	onBothProtocols(t, settings, func(s *stepScene) {
		swallow := func(ctx context.Context, _ string, d client.Delivery, next handler) error {
			_ = next(ctx, d)
			return nil
		}
		snooze := func(context.Context, client.Delivery) error { return client.RetryAfter(time.Hour, nil) }
		s.work(s.queue, client.WorkerOptions{Middleware: swallow}, snooze)
		s.ends(client.Dead, "swallowed_retry")
	})
}
