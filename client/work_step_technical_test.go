package client_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
)

var threeAttempts = client.QueueSettings{MaxAttempts: 3}

func TestOnlyADecisionOrDeadlineRollsBack(t *testing.T) {
	onBothProtocols(t, threeAttempts, func(s *stepScene) {
		carrier := s.create(client.QueueSettings{MaxAttempts: 1})
		s.work(carrier, client.WorkerOptions{}, client.JSONJob(func(_ context.Context, _ client.Delivery, givesUp bool) (int, error) {
			if givesUp {
				return 0, client.GiveUp(errDeclined)
			}
			return 0, errOutage
		}))
		book := func(run func(context.Context) error, o ...client.StepOption) handler {
			return func(ctx context.Context, d client.Delivery) error {
				return d.Do(ctx, "book", run, append(o, client.Attempts(1))...)
			}
		}
		call := func(bodies ...string) handler {
			return func(ctx context.Context, d client.Delivery) error {
				var children []client.Message
				for _, body := range bodies {
					children = append(children, client.Message{Body: body})
				}
				_, err := client.CallMany[int](ctx, d, "book", carrier, children)
				return err
			}
		}
		// The handler gets the failure from its entry, in a later run.
		replayed := func(first handler) handler {
			return func(ctx context.Context, d client.Delivery) error {
				return errors.Join(first(ctx, d), d.Wait(ctx, "replay", 0))
			}
		}
		// A parallel step fails the first attempt, so this failure is stored in the try counter for the next run.
		stored := func(failure error) handler {
			isFirst := true
			return func(ctx context.Context, d client.Delivery) error {
				mailed := make(chan struct{})
				run := func(context.Context) error { <-mailed; return failure }
				booked := inBackground(ctx, d, "book", run, client.Attempts(1))
				if isFirst {
					isFirst = false
					_ = d.Do(ctx, "mail", failWith(errOutage))
				}
				close(mailed)
				return booked()
			}
		}
		late := func(ctx context.Context) error { <-ctx.Done(); return client.GiveUp(ctx.Err()) }
		outage, refusal := book(failWith(errOutage)), book(failWith(client.GiveUp(errDeclined)))
		for name, test := range map[string]struct {
			rest handler
			want client.State
		}{
			"used-up attempts":  {outage, client.Dead},
			"replayed outage":   {replayed(outage), client.Dead},
			"stored outage":     {stored(errOutage), client.Dead},
			"timeout of a step": {book(late, client.Timeout(time.Millisecond)), client.Dead},
			"dead child":        {call("false"), client.Dead},
			"unreadable child":  {call("text"), client.Dead},
			"refusal":           {refusal, client.Cancelled},
			"replayed refusal":  {replayed(refusal), client.Cancelled},
			"stored refusal":    {stored(client.GiveUp(errDeclined)), client.Cancelled},
			"one child refuses": {call("false", "true"), client.Cancelled},
			"GiveUp of an outage": {func(ctx context.Context, d client.Delivery) error {
				return client.GiveUp(outage(ctx, d))
			}, client.Cancelled},
			"timeout of a wait": {func(ctx context.Context, d client.Delivery) error {
				_, err := client.WaitFor[int](ctx, d, "approval", 0)
				return err
			}, client.Cancelled},
		} {
			s.nextQueue(threeAttempts)
			s.chargeAnd(test.rest)
			job := checked(s.c.Wait(s.Context(), s.queue, client.ByID(s.id), client.WaitOptions{}))
			wantEqual(s, name, fmt.Sprint(job.State, job.RolledBack()), fmt.Sprint(test.want, test.want == client.Cancelled))
		}
	})
}
