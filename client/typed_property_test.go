package client_test

import (
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"reflect"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/clienttest"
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

func randomValue(r *rand.Rand, depth int) *typedValue {
	v := &typedValue{
		Cents: int64(r.Uint64()), Rate: r.NormFloat64() * math.Pow10(r.IntN(600)-300), Data: fmt.Appendf(nil, "%c\xff", r.Int32()),
		Text: string(r.Int32N(0x20000)) + []string{"", `\ufffd`, "{}", "\x00\u2028<", "\xff"}[r.IntN(5)],
		Due:  time.Unix(0, int64(r.Uint64())).UTC(), Counts: map[int]uint64{r.Int(): r.Uint64()},
	}
	if depth > 0 && r.IntN(2) == 0 {
		v.Next = randomValue(r, depth-1)
	}
	return v
}

func TestTypedValuesComeBackEqualOrFail(t *testing.T) {
	seed, _ := strconv.ParseUint(os.Getenv("CHECK_SEED"), 10, 64)
	r := rand.New(rand.NewPCG(seed, 0))
	for range 300 {
		value := randomValue(r, 2)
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
			continue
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
	}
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
