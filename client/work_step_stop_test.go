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
	"github.com/fastqueue/fastqueue/client/clienttest"
)

func (s *stepScene) stop() {
	s.Helper()
	wantEqual(s, "stopped job", checked(s.c.Stop(s.Context(), s.queue, client.ByID(s.id), "customer")), s.id)
}

func nap(ctx context.Context, d client.Delivery) error { return d.Wait(ctx, "x", time.Hour) }

func TestStopEndsOneWait(t *testing.T) {
	for _, kind := range []client.StepKind{client.KindSleep, client.KindSignal, client.KindCall} {
		onBothProtocols(t, client.QueueSettings{}, func(s *stepScene) {
			others := s.create(client.QueueSettings{})
			pass := func(ctx context.Context, _ string, d client.Delivery, next handler) error { return next(ctx, d) }
			s.work(s.queue, client.WorkerOptions{Middleware: pass}, func(ctx context.Context, d client.Delivery) (err error) {
				switch kind {
				case client.KindSleep:
					err = nap(ctx, d)
				case client.KindSignal:
					_, _, err = client.WaitAny[any](ctx, d, []string{"x", "y"}, client.Forever)
				default:
					_, err = client.Call[any](ctx, d, "x", others, client.Message{Body: "child"})
				}
				if client.IsFailure(err) {
					_ = d.Do(ctx, "refund", sending(d, others, err.Error()))
					_, _ = client.WaitFor[any](ctx, d, "refunded", client.Forever)
				}
				return fmt.Errorf("order: %w", err)
			})
			s.waitsFor("x")
			s.stop()
			s.waitsFor("refunded")
			wantEqual(s, "recorded", s.job().Stop.Recorded, true)
			s.signal("refunded")
			s.ends(client.Cancelled, "")
			wantEqual(s, "sent", s.bodies(others), `the job was stopped at "x": customer`)
			wantEqual(s, "failures", len(s.job().Failures), 0)
			_, err := s.c.Stop(s.Context(), s.queue, client.ByID(s.id), "")
			wantEqual(s, "a late stop fails", strings.Contains(fmt.Sprint(err), client.CodeMessageNotFound), true)
		})
	}
}

func TestStopSkipsAWaitWithoutStop(t *testing.T) {
	onBothProtocols(t, client.QueueSettings{}, func(s *stepScene) {
		s.work(s.queue, client.WorkerOptions{}, func(ctx context.Context, d client.Delivery) error {
			if _, err := client.WaitFor[any](client.WithoutStop(ctx), d, "go", client.Forever); err != nil {
				return err
			}
			d.SetResult(fmt.Sprint(nap(ctx, d)))
			return nil
		})
		s.waitsFor("go")
		s.stop()
		s.signal("go")
		s.ends(client.Done, `stopped at "x"`)
	})
}

func TestStopWaitsForRunningSteps(t *testing.T) {
	d := client.Delivery{Steps: entries("step:charge! stop:x")} // a retry has voided the step, so it is not new
	a := clienttest.Run(t.Context(), d, func(ctx context.Context, d client.Delivery) error {
		inBackground(ctx, d, "charge", func(context.Context) error { time.Sleep(20 * time.Millisecond); return nil })
		err := nap(ctx, d)
		wantEqual(t, "stopped before the save", client.IsFailure(err) && !d.Has("charge"), false)
		return errors.Join(err, d.Do(ctx, "refund", func(context.Context) error { return client.GiveUp(errDeclined) }))
	})
	wantEqual(t, "dead after a failed clean-up", a.Dead && !a.Stopped, true)
}

func TestRestartKeepsSignalsAndWaitsForRoom(t *testing.T) {
	onBothProtocols(t, client.QueueSettings{MaxAttempts: 1}, func(s *stepScene) {
		mails := s.create(client.QueueSettings{MaxLength: 1})
		for range 3 {
			s.signal("turn")
		}
		var runs atomic.Int32
		s.work(s.queue, client.WorkerOptions{}, func(ctx context.Context, d client.Delivery) error {
			if _, err := client.WaitFor[any](ctx, d, "turn", client.Forever); err != nil {
				return err
			}
			_ = d.Do(ctx, "work", func(context.Context) error { runs.Add(1); return nil })
			check(d.SetProgress("after " + d.Body))
			d.Send(mails, client.Message{Body: d.Body})
			return d.Restart(ctx, d.Body+"1")
		})
		s.showsProgress("waiting for room")
		wantEqual(s, "mails", s.bodies(mails), "1 11")
		checked(s.c.PurgeQueue(s.Context(), mails))
		s.waitsFor("turn")
		job := s.job()
		got := fmt.Sprintln(job.Body, job.Restarts, len(job.Steps), job.Progress, runs.Load(), s.bodies(mails))
		wantEqual(s, "body, restarts, entries, progress, runs and mails", got, "1111 3 0 after 111 3 111\n")
	})
}

func TestRestartLoopCanBeStopped(t *testing.T) {
	onBothProtocols(t, client.QueueSettings{}, func(s *stepScene) {
		s.work(s.queue, client.WorkerOptions{}, func(ctx context.Context, d client.Delivery) error {
			return client.JSONRestart(ctx, d, 2)
		})
		until(s.T, "a restart", func() bool { return s.job().Restarts > 0 })
		s.stop()
		s.ends(client.Cancelled, "")
	})
}

func TestFailureBesideARestartReachesTheNextRun(t *testing.T) {
	onBothProtocols(t, client.QueueSettings{MaxAttempts: 5}, func(s *stepScene) {
		var charges atomic.Int32
		s.work(s.queue, client.WorkerOptions{}, func(ctx context.Context, d client.Delivery) error {
			ended := make(chan struct{})
			charge := func(context.Context) error { <-ended; charges.Add(1); return errDeclined }
			charged := inBackground(ctx, d, "charge", charge, client.Attempts(1))
			if len(d.Failures) == 0 {
				_ = d.Restart(ctx, "2")
			}
			close(ended)
			d.SetResult(fmt.Sprint(charged()))
			return nil
		})
		s.ends(client.Done, `step "charge" has failed: `+errDeclined.Error())
		wantEqual(s, "charges and restarts", fmt.Sprint(charges.Load(), s.job().Restarts), "1 0")
	})
}
