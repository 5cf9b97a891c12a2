package client_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/clienttest"
)

// callWith is a job whose call has a child for each character: of first, and in replays of later.
func callWith(queue, first, later string) handler {
	return func(ctx context.Context, d client.Delivery) error {
		bodies := first
		if d.Has("bill") {
			bodies = later
		}
		var items []client.Message
		for _, body := range bodies {
			items = append(items, client.Message{Body: string(body)})
		}
		results, err := client.CallMany[int](ctx, d, "bill", queue, items)
		d.SetResult(fmt.Sprint(results))
		return err
	}
}

func echo(_ context.Context, d client.Delivery) error {
	d.SetResult(d.Body)
	return nil
}

func TestCallMatchesItems(t *testing.T) {
	for later, want := range map[string]string{
		"aba": "[1 2 3]", "baa": "[2 1 3]", "aab": "[1 3 2]", "": "[1 2 3]",
		"xyz": "", "axa": "", "xab": "", "abb": "", "abax": "",
	} {
		a := clienttest.Run(t.Context(), client.Delivery{}, callWith("q", "aba", later), clienttest.WithChildren("bill", 1, 2, 3))
		wantEqual(t, "results of "+later, a.Result, want)
		wantEqual(t, "dead with "+later, a.Dead, want == "")
	}
	a := clienttest.Run(t.Context(), client.Delivery{}, callWith("q", "ab", "ba"), clienttest.WithChildren("bill", errOutage, 2))
	wantEqual(t, "error", fmt.Sprint(a.Err), `child 1 of call "bill" has failed: dead: outage`)
}

func TestCallUsesTheHashesOfTheNode(t *testing.T) {
	for _, tc := range []struct {
		later, text string
		state       client.State
	}{
		{"312", "[3 1 2]", client.Done},
		{"4123", "save the list in a step", client.Dead},
		{"4231", "save the list in a step", client.Dead},
		{"1231", "save the list in a step", client.Dead},
	} {
		onBothProtocols(t, client.QueueSettings{}, func(s *stepScene) {
			children := s.create(client.QueueSettings{})
			s.work(children, client.WorkerOptions{}, echo)
			s.work(s.queue, client.WorkerOptions{}, callWith(children, "123", tc.later))
			s.ends(tc.state, tc.text)
		})
	}
}

func TestCallIsRepeatedWithoutFreeEntries(t *testing.T) {
	onBothProtocols(t, client.QueueSettings{}, func(s *stepScene) {
		children, items := s.create(client.QueueSettings{}), strings.Repeat("1", client.MaxChildren)
		many := client.WorkerOptions{Concurrency: 100}
		s.work(s.queue, client.WorkerOptions{}, callWith(children, items, items))
		until(s.T, "the call", func() bool { return s.job().Waiting != nil })
		checked(s.c.PurgeQueue(s.Context(), children))
		s.ends(client.Dead, "cancelled")
		s.work(children, many, echo)
		checked(s.c.Return(s.Context(), s.queue, client.ByID(s.id), client.ReturnOptions{}))
		s.ends(client.Done, "[1 1 1")
	})
}

func TestCallToAFullQueue(t *testing.T) {
	for _, untilEmpty := range []bool{false, true} {
		onBothProtocols(t, client.QueueSettings{}, func(s *stepScene) {
			children := s.create(client.QueueSettings{MaxLength: 1})
			obstacle := s.send(children)
			s.work(s.queue, client.WorkerOptions{UntilEmpty: untilEmpty}, callWith(children, "12", "12"))
			isBlocked := func() bool { return strings.Contains(s.job().Progress, "waiting for room") }
			until(s.T, "the call", func() bool { return isBlocked() || s.logged("children_postponed", s.id) > 0 })
			wantEqual(s, "the job keeps its slot", isBlocked(), untilEmpty)
			check(s.c.Cancel(s.Context(), children, client.ByID(obstacle)))
			until(s.T, "the wait", func() bool { return s.job().Waiting != nil })
			wantEqual(s, "progress", s.job().Progress, "")
			wantEqual(s, "failures", len(s.job().Failures), 0)
		})
	}
}

func TestStepLimitsNameARemedy(t *testing.T) {
	sleeps := func(n int) []client.StepEntry {
		return slices.Repeat([]client.StepEntry{{Kind: client.KindSleep, Name: "nap"}}, n)
	}
	call := func(n int) handler { return callWith("q", strings.Repeat("1", n), "1") }
	loop := func(ctx context.Context, d client.Delivery) (err error) {
		for err == nil {
			err = d.Wait(ctx, "nap", time.Hour)
		}
		return err
	}
	for want, tc := range map[string]struct {
		job    handler
		steps  []client.StepEntry
		diedIn string
	}{
		"Split it into several calls":                           {job: call(998)},
		"1001 entries, and that limit is 1000. Give each child": {job: call(999)},
		"The children of all calls count":                       {job: call(100), steps: sleeps(900)},
		"1101 entries, and the limit is 1100":                   {job: loop, steps: sleeps(1099), diedIn: "orders"},
		"result_too_large: the entries of the job have 24 bytes": {job: call(1), steps: []client.StepEntry{
			{Kind: client.KindCall, Name: "bill"},
			{Kind: client.KindChild, Name: "bill", Index: new(0), Error: "result_too_large"},
		}},
	} {
		d := client.Delivery{Steps: tc.steps, SystemAttributes: map[string]string{"DeadLetterQueueSource": tc.diedIn}}
		if a := clienttest.Run(t.Context(), d, tc.job); !a.Dead || !strings.Contains(a.Err.Error(), want) {
			t.Errorf("got %v, want %q", a.Err, want)
		}
	}
}
