package client_test

import (
	"context"
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/clienttest"
	_ "github.com/fastqueue/fastqueue/internal/fixedseed"
)

type typedValue struct {
	Cents  int64
	Rate   float64
	Text   string
	Data   []byte
	Due    time.Time
	Counts map[int]uint64
	Next   *typedValue
}

func typedValues(depth int) *rapid.Generator[*typedValue] {
	return rapid.Custom(func(t *rapid.T) *typedValue {
		bytes := rapid.SliceOf(rapid.Byte())
		v := &typedValue{
			Cents: rapid.Int64().Draw(t, "cents"), Rate: rapid.Float64().Draw(t, "rate"), Data: bytes.Draw(t, "data"),
			Text:   rapid.OneOf(rapid.String(), rapid.String(), rapid.Map(bytes, func(b []byte) string { return string(b) })).Draw(t, "text"),
			Due:    time.Unix(0, rapid.Int64().Draw(t, "due")).UTC(),
			Counts: rapid.MapOf(rapid.Int(), rapid.Uint64()).Draw(t, "counts"),
		}
		if depth > 0 && rapid.Bool().Draw(t, "goes on") {
			v.Next = typedValues(depth-1).Draw(t, "next")
		}
		return v
	})
}

func TestTypedValuesComeBackEqualOrFail(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		value := typedValues(2).Draw(t, "value")
		seen := map[string]*typedValue{}
		m, sendErr := client.JSONMessage(value)
		if sendErr != nil { // the step and the result must then refuse it, too
			m.Body = "null"
		}
		a := clienttest.Run(t.Context(), client.Delivery{Body: m.Body}, client.JSONJob(
			func(ctx context.Context, d client.Delivery, in *typedValue) (out *typedValue, err error) {
				out, err = client.Step(ctx, d, "x", func(context.Context) (*typedValue, error) { return value, nil })
				seen["payload"], seen["step"] = in, out
				return out, err
			}))
		if sendErr != nil {
			if !a.Dead || !strings.Contains(fmt.Sprint(sendErr, a.Err), "not UTF-8") {
				t.Fatalf("the send has failed with %v, and the job with %v", sendErr, a.Err)
			}
			return
		}
		clienttest.Run(t.Context(), client.Delivery{Body: a.Result}, client.JSONJob(func(_ context.Context, _ client.Delivery, in *typedValue) (int, error) {
			seen["result"] = in
			return 0, nil
		}))
		for _, place := range []string{"payload", "step", "result"} {
			if !reflect.DeepEqual(seen[place], value) {
				t.Fatalf("the %s is %+v, with the error %v", place, seen[place], a.Err)
			}
		}
	})
}

func TestStepWhoseValueJSONChangesIsDoneButUnreadable(t *testing.T) {
	type charge struct {
		ID     string
		amount int
		cached string `json:"-"`
		Extra  any
	}
	for value, want := range map[charge]string{
		{ID: "a", cached: "b", Extra: 1}: "<nil>", {ID: "a", amount: 5}: "the field amount", {Extra: int64(1<<53 + 1)}: "above 2^53",
	} {
		runs := 0
		job := func(ctx context.Context, d client.Delivery) error {
			_, err := client.Step(ctx, d, "x", func(context.Context) (charge, error) { runs++; return value, nil })
			return err
		}
		a := clienttest.Run(t.Context(), client.Delivery{}, job)
		wantText(t, "error", a.Err, want)
		wantText(t, "retry", clienttest.Run(t.Context(), client.Delivery{Steps: a.Steps}, job).Err, want)
		wantEqual(t, "runs", runs, 1)
	}
}

func TestUnsavedResultFailsOnlyItsReaders(t *testing.T) {
	unsaved := clienttest.WithChildren("report", map[string]string{"$unsaved": "too large"})
	reads := func(ctx context.Context, d client.Delivery) error {
		_, err := client.Call[map[string]string](ctx, d, "report", "reports", refund)
		return err
	}
	ignores := func(ctx context.Context, d client.Delivery) error {
		_, err := client.Call[*struct{}](ctx, d, "report", "reports", refund)
		return err
	}
	wantText(t, "reader", clienttest.Run(t.Context(), client.Delivery{}, reads, unsaved).Err, "was not saved (too large)")
	wantEqual(t, "other", clienttest.Run(t.Context(), client.Delivery{}, ignores, unsaved).Err, nil)
}
