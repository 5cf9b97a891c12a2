package client_test

import (
	"context"
	"fmt"
	"testing"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/clienttest"
)

// bookTrip saves a step and a call of which one child fails, and has a step that gives up.
func bookTrip(cancels, seats string) handler {
	return func(ctx context.Context, d client.Delivery) error {
		cancel := client.OnRollback(cancels, client.Message{Body: "1"})
		if _, err := client.Step(ctx, d, "hotel", func(context.Context) (int, error) { return 17, nil }, cancel); err != nil {
			return err
		}
		items := []client.Message{{Body: "5"}, {Body: "no seat"}}
		if _, err := client.CallManyWith[int](ctx, d, "seats", seats, items, cancel); !client.IsFailure(err) {
			return err
		}
		return d.Do(ctx, "car", failWith(client.GiveUp(errDeclined)), cancel)
	}
}

func describeCompensation(d client.Delivery) string {
	value, hasValue, err := client.CompensatedValue[int](d)
	check(err)
	text := fmt.Sprint(value, hasValue)
	for _, child := range checked(client.CompensatedValues[int](d)) {
		if child == nil {
			text += " failed"
		} else {
			text += fmt.Sprint(" ", *child)
		}
	}
	return text
}

func TestCompensationKnowsWhatItUndoes(t *testing.T) {
	const reason = `step "car" has failed: declined`
	const want = "map[car:0 false hotel:17 true seats:0 false 5 failed]"
	wantEqual(t, "other job", describeCompensation(client.Delivery{}), "0 false")

	got := map[string]string{}
	a := clienttest.Run(t.Context(), client.Delivery{MessageID: "trip"}, bookTrip("cancels", "seats"),
		clienttest.WithChildren("seats", 5, errOutage))
	for _, c := range a.Compensates {
		got[c.Step] = describeCompensation(client.Delivery{Compensates: &c})
		wantEqual(t, "job and reason without a node", c.JobID+" "+c.Reason, "trip "+reason)
	}
	wantEqual(t, "values without a node", fmt.Sprint(got), want)

	onBothProtocols(t, client.QueueSettings{MaxAttempts: 2}, func(s *stepScene) {
		cancels, seats := s.create(client.QueueSettings{}), s.create(client.QueueSettings{})
		s.work(seats, client.WorkerOptions{}, client.JSONJob(func(_ context.Context, _ client.Delivery, n int) (int, error) { return n, nil }))
		s.work(s.queue, client.WorkerOptions{}, bookTrip(cancels, seats))
		s.ends(client.Cancelled, "")
		clear(got)
		check(s.c.Work(s.Context(), cancels, client.WorkerOptions{UntilEmpty: true}, func(ctx context.Context, d client.Delivery) error {
			c := d.Compensates
			got[c.Step] = describeCompensation(d)
			wantEqual(s, "job and reason", fmt.Sprintln(c.Queue, c.JobID, c.Reason), fmt.Sprintln(s.queue, s.id, reason))
			wantEqual(s, "peek", checked(s.c.PeekOne(ctx, cancels, client.ByID(d.MessageID))).Compensates.Step, c.Step)
			return nil
		}))
		wantEqual(s, "values", fmt.Sprint(got), want)
	})
}

func TestStopBeforeCommit(t *testing.T) {
	onBothProtocols(t, twoAttempts, func(s *stepScene) {
		s.chargeAnd(func(ctx context.Context, d client.Delivery) error {
			if d.Body == "1" {
				_ = d.Do(ctx, "ship", nothing, client.Commit())
			}
			_, err := client.WaitFor[int](ctx, d, "review", client.Forever)
			return err
		})
		shipped, stop := s.id, client.StopOptions{Reason: "fraud", BeforeCommit: true}
		until(s.T, "the wait after the commit", func() bool { return s.job().Waiting != nil })
		_, err := s.c.StopWith(s.Context(), s.queue, client.ByID(shipped), stop)
		wantEqual(s, "code", err.(*client.Error).Code, client.CodeStopTooLate)

		s.id = checked(s.c.Send(s.Context(), s.queue, client.Message{Body: "2"})).MessageID
		until(s.T, "the wait before the commit", func() bool { return s.job().Waiting != nil })
		checked(s.c.StopAll(s.Context(), s.queue, client.Filter{}, stop, client.TaskOptions{}))
		s.ends(client.Cancelled, "")
		s.id = shipped
		wantEqual(s, "stop of the shipped order", s.job().Stop, nil)
	})
}
