package client_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
)

var twoAttempts = client.QueueSettings{MaxAttempts: 2}

func failWith(err error) func(context.Context) error {
	return func(context.Context) error { return err }
}

// chargeAnd runs a worker whose jobs charge first. It returns the queue of their refunds.
func (s *stepScene) chargeAnd(rest handler) (refunds string) {
	refunds = s.create(client.QueueSettings{})
	s.work(s.queue, client.WorkerOptions{}, func(ctx context.Context, d client.Delivery) error {
		refund := client.OnRollback(refunds, client.Message{Body: d.TurnID()})
		if err := d.Do(ctx, "charge", nothing, refund); err != nil {
			return err
		}
		return rest(ctx, d)
	})
	return refunds
}

// nextQueue continues the scene with another queue and job.
func (s *stepScene) nextQueue(settings client.QueueSettings) {
	s.queue = s.create(settings)
	s.id = s.send(s.queue)
}

func TestOrderShipsOrIsRefundedOrHeld(t *testing.T) {
	onBothProtocols(t, twoAttempts, func(s *stepScene) {
		carrier := s.create(client.QueueSettings{MaxAttempts: 1})
		s.work(carrier, client.WorkerOptions{}, client.JSONJob(func(_ context.Context, _ client.Delivery, n int) (int, error) { return n, nil }))
		ship := func(run func(context.Context) error, o ...client.StepOption) handler {
			return func(ctx context.Context, d client.Delivery) error {
				return d.Do(ctx, "ship", run, append(o, client.Commit())...)
			}
		}
		call := func(children ...client.Message) handler {
			return func(ctx context.Context, d client.Delivery) error {
				_, _ = client.CallManyWith[int](ctx, d, "ship", carrier, children, client.Commit())
				return d.Wait(ctx, "replay", 0)
			}
		}
		returning := func(err error) handler { return func(context.Context, client.Delivery) error { return err } }
		stop := func(context.Context) error { s.stop(); return nil }
		late := func(ctx context.Context) error { <-ctx.Done(); return client.GiveUp(ctx.Err()) }
		forbidden := func(context.Context) error { s.Error("a step has run after the stop"); return nil }
		for name, test := range map[string]struct {
			rest   handler
			state  client.State
			reason string
		}{
			"commit":           {ship(nothing), client.Done, ""},
			"stop in commit":   {ship(stop), client.Done, ""},
			"commit call":      {call(client.Message{Body: "1"}), client.Done, ""},
			"empty call":       {call(), client.Done, ""},
			"refusal":          {ship(failWith(client.GiveUp(errDeclined))), client.Cancelled, errDeclined.Error()},
			"give up":          {returning(client.GiveUp(errDeclined)), client.Cancelled, errDeclined.Error()},
			"outage":           {ship(failWith(errOutage)), client.Dead, "commit_unknown"},
			"counted outage":   {ship(failWith(errOutage), client.Attempts(1)), client.Dead, "commit_unknown"},
			"late refusal":     {ship(late, client.Timeout(time.Millisecond)), client.Dead, "commit_unknown"},
			"failed child":     {call(client.Message{Body: "x"}), client.Dead, "commit_unknown"},
			"no commit":        {returning(nil), client.Dead, "not_committed"},
			"bug":              {returning(errOutage), client.Dead, errOutage.Error()},
			"bad compensation": {ship(forbidden, client.OnRollback(carrier, client.Message{Body: "1", Key: "k"})), client.Dead, "invalid_step"},
			"bad payload": {
				client.JSONJob(func(context.Context, client.Delivery, string) (int, error) { return 0, nil }),
				client.Dead, "invalid payload",
			},
			"timeout": {func(ctx context.Context, d client.Delivery) error {
				return errorOf(client.WaitFor[any](ctx, d, "approval", 0))
			}, client.Cancelled, "no signal"},
			"stop in a step": {func(ctx context.Context, d client.Delivery) error {
				_ = d.Do(ctx, "pack", stop)
				_ = d.Do(ctx, "label", forbidden)
				return nil
			}, client.Cancelled, "rolled back: customer"},
			"stop before the commit": {func(ctx context.Context, d client.Delivery) error {
				return errors.Join(stop(ctx), ship(forbidden)(ctx, d))
			}, client.Cancelled, "rolled back: customer"},
		} {
			s.Log(name)
			s.nextQueue(twoAttempts)
			refunds := s.chargeAnd(test.rest)
			s.ends(test.state, "")
			job := s.job()
			wantEqual(s, fmt.Sprint(name, ": ", job.Err()), strings.Contains(fmt.Sprint(job.Err()), test.reason), true)
			wantEqual(s, name+" has rolled back", job.RolledBack(), test.state == client.Cancelled)
			if !job.RolledBack() {
				wantEqual(s, name+" refunds", s.bodies(refunds), "")
			}
			if test.state == client.Dead {
				checked(s.c.ForceStop(s.Context(), s.queue, client.ByID(s.id), ""))
			}
			if test.state != client.Done {
				wantEqual(s, name+" refunds", s.bodies(refunds), s.id)
			}
		}
		wantEqual(s, "logged stops", s.logged("job_stopped"), 0)
	})
}

func TestCutOffCommitWaitsForARetry(t *testing.T) {
	onBothProtocols(t, twoAttempts, func(s *stepScene) {
		var tries atomic.Int32
		refunds := s.chargeAnd(func(ctx context.Context, d client.Delivery) error {
			wantEqual(s, "has the commit", d.Has("ship"), tries.Load() > 0)
			return d.Do(ctx, "ship", func(context.Context) error {
				if tries.Add(1) > 1 {
					return nil
				}
				check(s.c.ChangeVisibility(ctx, s.queue, d.ReceiptHandle, 0))
				return client.RetryAfter(0, nil)
			}, client.Commit(), client.Attempts(1))
		})
		s.ends(client.Dead, "commit_unknown")
		checked(s.c.Return(s.Context(), s.queue, client.ByID(s.id), client.ReturnOptions{}))
		s.ends(client.Done, "")
		wantEqual(s, "tries and refunds", fmt.Sprint(tries.Load(), s.bodies(refunds)), "2")
	})
}

func TestRejectedOptionRunsNoStep(t *testing.T) {
	onBothProtocols(t, client.QueueSettings{}, func(s *stepScene) {
		var runs atomic.Int32
		twice := func(ctx context.Context, d client.Delivery) error {
			run := func(context.Context) error { runs.Add(1); return nil }
			return errors.Join(d.Do(ctx, "ship", run, client.Commit()), d.Do(ctx, "mail", run, client.Commit()))
		}
		s.work(s.queue, client.WorkerOptions{}, twice)
		s.ends(client.Dead, `invalid_step: step "mail"`)
		wantEqual(s, "runs", runs.Load(), 1)
	})
}

// Without the feature "rollbacks", deliveries lack the number of restarts.
func TestTurnIDCountsRestarts(t *testing.T) {
	job := func(ctx context.Context, d client.Delivery) error {
		if len(d.Body) < 3 {
			return d.Restart(ctx, d.Body+"1")
		}
		d.SetResult(d.TurnID())
		return nil
	}
	onBothProtocols(t, twoAttempts, func(s *stepScene) {
		stop := s.work(s.queue, client.WorkerOptions{}, job)
		s.ends(client.Done, s.id+"-2")
		stop()
		url, key := exampleNode()
		s.c = checked(client.New(client.Config{URLs: []string{url}, APIKey: key, WithoutRollbacks: true}))
		s.Cleanup(s.c.Close)
		s.nextQueue(twoAttempts)
		s.work(s.queue, client.WorkerOptions{}, job)
		s.ends(client.Done, s.id+"-2")
	})
}

func TestRepairsKeepConfirmedMessages(t *testing.T) {
	onBothProtocols(t, twoAttempts, func(s *stepScene) {
		s.queue = s.create(twoAttempts)
		for _, body := range []string{"1", "0.5", "3"} {
			m := client.Message{Body: body, Key: "cart", IfExists: client.IfExistsSignal}
			s.id = checked(s.c.Send(s.Context(), s.queue, m)).MessageID
		}
		stop := s.work(s.queue, client.WorkerOptions{}, func(ctx context.Context, d client.Delivery) error {
			return errorOf(client.WaitFor[int](ctx, d, client.MessageSignal, 0))
		})
		s.ends(client.Dead, "--redo")
		stop()
		checked(s.c.Return(s.Context(), s.queue, client.ByID(s.id), client.ReturnOptions{}))
		stop = s.work(s.queue, client.WorkerOptions{}, func(ctx context.Context, d client.Delivery) error {
			count, _ := client.WaitFor[float64](ctx, d, client.MessageSignal, 0)
			return client.GiveUp(fmt.Errorf("has read %v", count))
		})
		s.ends(client.Dead, "has read 0.5")
		stop()
		check(s.c.CancelWith(s.Context(), s.queue, client.ByKey("cart").OrEnded(), client.CancelOptions{KeepSignals: true}))
		wantEqual(s, "successor", s.bodies(s.queue), "3")
	})
}
