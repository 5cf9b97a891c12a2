package clienttest_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/clienttest"
)

func ExampleWithSignal() {
	publish := client.JSONJob(func(ctx context.Context, d client.Delivery, title string) (string, error) {
		editor, err := client.WaitFor[string](ctx, d, "review", 72*time.Hour)
		if client.IsFailure(err) {
			return "not reviewed", nil
		}
		return title + ", reviewed by " + editor, err
	})

	d := client.Delivery{Body: `"Queues"`}
	fmt.Println(clienttest.Run(context.Background(), d, publish, clienttest.WithSignal("review", "ada")).Result)
	fmt.Println(clienttest.Run(context.Background(), d, publish).Result)
	// Output:
	// "Queues, reviewed by ada"
	// "not reviewed"
}

// order is a job with each kind of entry. It counts how often its parts run.
type order struct {
	runs      map[string]int
	shipError error
}

func (o *order) part(name string, err error) func(context.Context) error {
	return func(context.Context) error { o.runs[name]++; return err }
}

func (o *order) fulfil(ctx context.Context, d client.Delivery) error {
	o.runs["outside"]++
	if err := d.Do(ctx, "charge", o.part("charge", nil)); err != nil {
		return err
	}
	var labels []int
	by, err := client.WaitFor[string](ctx, d, "approval", time.Hour)
	d.Send("receipts", client.Message{Body: "receipt"})
	if err == nil {
		labels, err = client.CallMany[int](ctx, d, "labels", "printing", []client.Message{{Body: "a"}, {Body: "b"}})
	}
	if err == nil {
		err = d.Do(ctx, "ship", o.part("ship", o.shipError))
	}
	if client.IsFailure(err) {
		d.SetResult(err.Error())
		return d.Do(ctx, "refund", o.part("refund", nil))
	}
	if d.SetResult(fmt.Sprint(by, labels)); err != nil {
		return err
	}
	return d.Wait(ctx, "delivery", 48*time.Hour)
}

// entries returns the kinds and names of entries. A failed one ends with "!".
func entries(a clienttest.Attempt) string {
	var words []string
	for _, e := range a.Steps {
		if words = append(words, string(e.Kind)+":"+e.Name); e.Error != "" {
			words[len(words)-1] += "!"
		}
	}
	return strings.Join(words, " ")
}

var approved, printed = clienttest.WithSignal("approval", "ada"), clienttest.WithChildren("labels", 7, nil)

const untilShipping = "step:charge signal:approval call:labels child:labels child:labels"

func TestRunReplaysAfterEachEntry(t *testing.T) {
	o := order{runs: map[string]int{}}
	a := clienttest.Run(t.Context(), client.Delivery{}, o.fulfil, approved, printed)
	if a.Err != nil || a.Result != "ada[7 0]" || entries(a) != untilShipping+" step:ship sleep:delivery" {
		t.Fatalf("got %+v", a)
	}
	if got := fmt.Sprint(o.runs); got != "map[charge:1 outside:6 ship:1]" {
		t.Errorf("the parts have run so often: %s", got)
	}
	if len(a.FollowUps) != 1 || len(a.Children) != 2 || a.Children[1].Queue != "printing" || a.Children[1].Message.Body != "b" {
		t.Errorf("follow-up jobs %+v, children %+v", a.FollowUps, a.Children)
	}
	if sleep := a.Steps[len(a.Steps)-1]; sleep.Time.Sub(*sleep.Began) != 48*time.Hour {
		t.Errorf("the wait lasts from %s to %s", sleep.Began, sleep.Time)
	}
}

func TestRunShowsCompensation(t *testing.T) {
	broken := errors.New("broken")
	for name, tc := range map[string]struct {
		options         []clienttest.RunOption
		last            bool
		shipError       error
		result, entries string
	}{
		"timeout": {result: `no signal "approval"`, entries: "step:charge timeout:approval"},
		"child": {options: []clienttest.RunOption{approved, clienttest.WithChildren("labels", 7, broken)},
			result: `child 1 of call "labels" has failed: dead: broken`, entries: untilShipping + "!"},
		"last attempt": {options: []clienttest.RunOption{approved, printed}, last: true, shipError: broken,
			result: `step "ship" has failed: broken`, entries: untilShipping + " step:ship!"},
		"give up": {options: []clienttest.RunOption{approved, printed}, shipError: client.GiveUp(broken),
			result: `step "ship" has failed: broken`, entries: untilShipping + " step:ship!"},
	} {
		o := order{runs: map[string]int{}, shipError: tc.shipError}
		a := clienttest.Run(t.Context(), client.Delivery{LastAttempt: tc.last}, o.fulfil, tc.options...)
		if a.Err != nil || !strings.Contains(a.Result, tc.result) || entries(a) != tc.entries+" step:refund" || o.runs["refund"] != 1 {
			t.Errorf("%s: got %+v after %v", name, a, o.runs)
		}
	}
}

func TestRunContinuesWithTheStepsOfAnAttempt(t *testing.T) {
	o := order{runs: map[string]int{}, shipError: errors.New("broken")}
	first := clienttest.Run(t.Context(), client.Delivery{}, o.fulfil, approved, printed)
	if !errors.Is(first.Err, o.shipError) || first.Dead || entries(first) != untilShipping || len(first.FollowUps) > 0 {
		t.Fatalf("got %+v", first)
	}
	o.shipError = nil
	second := clienttest.Run(t.Context(), client.Delivery{Steps: first.Steps}, o.fulfil)
	if second.Result != "ada[7 0]" || o.runs["charge"] != 1 || o.runs["ship"] != 2 || len(second.Children) > 0 {
		t.Errorf("got %+v after %v", second, o.runs)
	}
}

func TestRunEndsJobsThatCannotGoOn(t *testing.T) {
	nothing := func(context.Context) error { return nil }
	call := func(child client.Message) func(context.Context, client.Delivery) error {
		return func(ctx context.Context, d client.Delivery) error {
			_, err := client.Call[int](ctx, d, "label", "printing", child)
			return err
		}
	}
	for reason, tc := range map[string]struct {
		job  func(context.Context, client.Delivery) error
		dead bool
	}{
		"give Run a WithChildren": {job: call(client.Message{Body: "a"})},
		"has a Key":               {job: call(client.Message{Body: "a", Key: "k"}), dead: true},
		"its own name": {dead: true, job: func(ctx context.Context, d client.Delivery) error {
			return errors.Join(d.Do(ctx, "a", nothing), d.Do(ctx, "a", nothing))
		}},
		"is inside a step": {dead: true, job: func(ctx context.Context, d client.Delivery) error {
			return d.Do(ctx, "outer", func(context.Context) error { return d.Do(ctx, "inner", nothing) }) // with the context of the job
		}},
		"does not fit its type": {dead: true, job: func(ctx context.Context, d client.Delivery) error {
			_, err := client.WaitFor[int](ctx, d, "approval", client.Forever)
			return err
		}},
		`no signal "other"`: {dead: true, job: func(ctx context.Context, d client.Delivery) error {
			_, err := client.WaitFor[int](ctx, d, "other", client.Forever)
			return err
		}},
		"Continue a long loop": {dead: true, job: func(ctx context.Context, d client.Delivery) (err error) {
			for err == nil {
				err = d.Wait(ctx, "turn", time.Hour)
			}
			return err
		}},
	} {
		a := clienttest.Run(t.Context(), client.Delivery{}, tc.job, approved)
		if a.Err == nil || !strings.Contains(a.Err.Error(), reason) || a.Dead != tc.dead {
			t.Errorf("%s: got %v, dead: %v", reason, a.Err, a.Dead)
		}
	}
}

// As in an errgroup, the error of the quick step ends the context of the slow one.
func TestEndOfRunIsNoFailureOfAnotherStep(t *testing.T) {
	for name, quickError := range map[string]error{"replay": nil, "snooze": client.RetryAfter(time.Hour, nil)} {
		a := clienttest.Run(t.Context(), client.Delivery{LastAttempt: true}, func(ctx context.Context, d client.Delivery) error {
			if d.Has("quick") {
				return nil
			}
			ctx, cancel := context.WithCancel(ctx)
			var slow sync.WaitGroup
			defer slow.Wait()
			defer cancel()
			began := make(chan struct{})
			slow.Go(func() {
				_ = d.Do(ctx, "slow", func(ctx context.Context) error { close(began); <-ctx.Done(); return ctx.Err() })
			})
			<-began
			return d.Do(ctx, "quick", func(context.Context) error { return quickError })
		})
		if a.Dead || !errors.Is(a.Err, quickError) || strings.Contains(entries(a), "slow") {
			t.Errorf("%s: got %+v", name, a)
		}
	}
}

func TestRunSavesALastFailureAfterTheOtherSteps(t *testing.T) {
	runs := 0
	a := clienttest.Run(t.Context(), client.Delivery{}, func(ctx context.Context, d client.Delivery) error {
		var others sync.WaitGroup
		begun, failed := make(chan struct{}), make(chan struct{})
		others.Go(func() {
			begin := sync.OnceFunc(func() { close(begun) })
			defer begin()
			_ = d.Do(ctx, "charge", func(context.Context) error {
				begin()
				<-failed
				time.Sleep(20 * time.Millisecond) // a failure that does not wait would be saved now
				return nil
			})
		})
		<-begun
		err := d.Do(ctx, "ship", func(context.Context) error {
			runs++
			close(failed)
			return client.GiveUp(errors.New("out of stock"))
		})
		if others.Wait(); client.IsFailure(err) {
			return d.Do(ctx, "refund", func(context.Context) error { return nil })
		}
		return err
	})
	if got, want := entries(a), "step:charge step:ship! step:refund"; got != want || runs != 1 {
		t.Errorf("the entries are %q after %d runs of ship, want %q after 1", got, runs, want)
	}
}
