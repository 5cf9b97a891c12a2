package client_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/clienttest"
)

// program returns a handler with a step for each word, a sleep for "~name", and a wait for the
// signals in "?a,b". After the word "try", a stop or timeout leads to the step "refund".
func program(words string, ran *[]string) handler {
	return func(ctx context.Context, d client.Delivery) (err error) {
		step := func(name string) error {
			return d.Do(ctx, name, func(context.Context) error { *ran = append(*ran, name); return nil })
		}
		refunds := false
		for word := range strings.FieldsSeq(words) {
			switch {
			case word == "try":
				refunds = true
			case word[0] == '~':
				err = d.Wait(ctx, word[1:], time.Hour)
			case word[0] == '?':
				_, _, err = client.WaitAny[any](ctx, d, strings.Split(word[1:], ","), time.Hour)
			default:
				err = step(word)
			}
			if refunds && client.IsFailure(err) {
				_ = step("refund")
			}
			if err != nil {
				return err
			}
		}
		return nil
	}
}

func TestStopOutlastsADeploy(t *testing.T) {
	type entries = []client.StepEntry
	charge := client.StepEntry{Kind: client.KindStep, Name: "charge"}
	stop := client.StepEntry{Kind: client.KindStop, Ends: client.KindSignal, Name: "a", OtherNames: []string{"b"}}
	timeout := client.StepEntry{Kind: client.KindTimeout, Name: "a", OtherNames: []string{"b"}}
	stopped := entries{charge, stop}
	for name, test := range map[string]struct {
		steps      entries
		code, want string
	}{
		"removed":        {stopped, "charge try ~pack ship", "held [] false"},
		"reordered":      {stopped, "charge try ?b,a ship", "[refund] true"},
		"added name":     {stopped, "charge try ?c,b,a ship", "[refund] true"},
		"replaced name":  {stopped, "charge ?c,b ship", "held [] false"},
		"inserted":       {stopped, "charge try ~new pack ?a,b ship", "held [] false"},
		"inserted early": {stopped, "?c,b,a charge try ?a,b ship", "held [] false"},
		"no wait left":   {stopped, "charge ship", "held [] false"},
		"early signal": {
			entries{charge, {Kind: client.KindSignal, Name: "c"}, stop},
			"charge ?c,b,a try ?a,b ship", "[refund] true",
		},
		"late signal": {
			entries{charge, stop, {Kind: client.KindStep, Name: "refund"}, {Kind: client.KindSignal, Name: "c"}},
			"charge try ?c,b,a ship", "[] true",
		},
		"reordered timeout": {entries{timeout, {Kind: client.KindSignal, Name: "b"}}, "try ?b,a ship", "[refund] false"},
		"unread timeout":    {entries{timeout}, "ship", "held [] false"},
		"older timeout":     {entries{timeout, charge}, "charge ship", "[ship] false"},
		"older stop":        {entries{stop, charge}, "charge ~pack", "[] false"},
	} {
		var ran []string
		synctest.Test(t, func(t *testing.T) {
			a := clienttest.Run(t.Context(), client.Delivery{Steps: test.steps}, program(test.code, &ran))
			got := fmt.Sprint(ran, a.Stopped)
			if isHeld(a) {
				got = "held " + got
			}
			wantEqual(t, name, got, test.want)
		})
	}
	letter := client.Delivery{Steps: entries{stop}, SystemAttributes: map[string]string{"DeadLetterQueueSource": "q"}}
	wantEqual(t, "error of a dead letter", clienttest.Run(t.Context(), letter, nap).Err, nil)
}

func TestWaitsWithTheSameNamesKeepTheirTimeouts(t *testing.T) {
	for want, voided := range map[string]*time.Time{`no signal "a"`: nil, "<nil>": new(time.Now())} {
		d := client.Delivery{Steps: []client.StepEntry{
			{Kind: client.KindTimeout, Name: "a", OtherNames: []string{"b"}, Voided: voided},
			{Kind: client.KindTimeout, Name: "b", OtherNames: []string{"a"}},
		}}
		a := clienttest.Run(t.Context(), d, program("?a,b", nil), clienttest.WithSignal("a", nil))
		wantEqual(t, fmt.Sprint(a.Err), strings.HasPrefix(fmt.Sprint(a.Err), want), true)
	}
}

func TestAnswerAfterAReminder(t *testing.T) {
	a := clienttest.Run(t.Context(), client.Delivery{}, func(ctx context.Context, d client.Delivery) error {
		_, first := client.WaitFor[string](ctx, d, "approval", time.Hour)
		by, err := client.WaitFor[string](ctx, d, "approval", time.Hour)
		d.SetResult(fmt.Sprint(first, ", ", by))
		return err
	}, clienttest.WithSignal("approval", clienttest.ErrTimeout), clienttest.WithSignal("approval", "ada"))
	wantEqual(t, "result", a.Result, `no signal "approval" has come in time, ada`)
}

func TestStoppedCallHasItsResults(t *testing.T) {
	onBothProtocols(t, client.QueueSettings{}, func(s *stepScene) {
		bookings, refunds, seen := s.create(client.QueueSettings{}), s.create(client.QueueSettings{}), ""
		s.work(bookings, client.WorkerOptions{}, echo)
		stop := s.work(s.queue, client.WorkerOptions{}, func(ctx context.Context, d client.Delivery) error {
			items := []client.Message{{Body: "17"}, {Body: "18", Delay: time.Hour}, {Body: "no number"}}
			_, err := client.CallMany[int](ctx, d, "book", bookings, items)
			if client.IsFailure(err) {
				results, failures := client.StoppedResults[int](d)
				seen = fmt.Sprint(results, failures[:2], failures[2] != nil)
				d.Send(refunds, client.Message{Body: "refund"})
			}
			return err
		})
		until(s.T, "two bookings", func() bool { w := s.job().Waiting; return w != nil && w.Open == 1 })
		s.stop()
		s.ends(client.Cancelled, "")
		stop()
		wantEqual(s, "results", seen, `[17 0 0] [<nil> child 1 of call "book" has failed: cancelled] true`)
		wantEqual(s, "sent", s.bodies(refunds), "refund")
	})
}
