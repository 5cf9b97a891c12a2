package client_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
)

var errDeclined, errOutage = errors.New("declined"), errors.New("outage")

func TestStepCountsOnlyItsOwnTries(t *testing.T) {
	onBothProtocols(t, client.QueueSettings{}, func(s *stepScene) {
		runs, tries := 0, 0
		stop := s.work(s.queue, client.WorkerOptions{}, func(ctx context.Context, d client.Delivery) error {
			if runs++; runs <= 3 {
				return client.ErrTimeLimit
			}
			return d.Do(ctx, "pay", func(context.Context) error { tries++; return errDeclined }, client.Attempts(2))
		})
		s.ends(client.Dead, "declined")
		stop()
		wantEqual(s, "tries", tries, 2)
	})
}

func TestStepCountsFailuresOfWorkersWithoutTries(t *testing.T) {
	onBothProtocols(t, client.QueueSettings{}, func(s *stepScene) {
		d := checked(s.c.Receive(s.Context(), s.queue, client.ReceiveOptions{}))[0]
		crash := client.ReturnOptions{Error: "process_died: killed", Delay: new(time.Duration)}
		checked(s.c.Return(s.Context(), s.queue, client.ByReceipt(d.ReceiptHandle), crash))
		s.work(s.queue, client.WorkerOptions{}, func(ctx context.Context, d client.Delivery) error {
			return d.Do(ctx, "pay", nothing, client.Attempts(1))
		})
		s.ends(client.Dead, "process_died")
	})
}

// In the first two runs, the step "mail" fails the attempt while "pay" runs.
func TestStepBesideAFailingStep(t *testing.T) {
	for name, tc := range map[string]struct {
		attempts, tries int
		first           error
		reason          string
	}{
		"last failure": {1, 1, errDeclined, "declined"},
		"give up":      {0, 1, client.GiveUp(errDeclined), "declined"},
		"snooze":       {1, 2, client.RetryAfter(0, nil), "second try"},
		"cancelled":    {1, 2, context.Canceled, "second try"},
	} {
		t.Run(name, func(t *testing.T) {
			onBothProtocols(t, client.QueueSettings{}, func(s *stepScene) {
				tries, mails := 0, 0
				stop := s.work(s.queue, client.WorkerOptions{}, func(ctx context.Context, d client.Delivery) error {
					mailed := make(chan struct{})
					pay := inBackground(ctx, d, "pay", func(context.Context) error {
						<-mailed
						if tries++; tries > 1 {
							return client.GiveUp(errors.New("second try"))
						}
						return tc.first
					}, client.Attempts(tc.attempts))
					_ = d.Do(ctx, "mail", func(context.Context) error {
						if mails++; mails <= 2 {
							return errOutage
						}
						return nil
					})
					close(mailed)
					return pay()
				})
				s.ends(client.Dead, tc.reason)
				stop()
				wantEqual(s, "tries", tries, tc.tries)
			})
		})
	}
}

// As in an errgroup, the failure of "mail" cancels "pay", whose error does not say so.
func TestStepUsesNoTryWhenAnotherOneCancelsIt(t *testing.T) {
	onBothProtocols(t, client.QueueSettings{}, func(s *stepScene) {
		s.work(s.queue, client.WorkerOptions{}, func(ctx context.Context, d client.Delivery) error {
			if len(d.Failures) > 0 {
				return d.Do(ctx, "pay", nothing, client.Attempts(1))
			}
			ctx, cancel := context.WithCancel(ctx)
			defer cancel()
			pay := func(ctx context.Context) error { <-ctx.Done(); return errors.New("aborted") }
			inBackground(ctx, d, "pay", pay, client.Attempts(1))
			return d.Do(ctx, "mail", func(context.Context) error { return errOutage })
		})
		s.ends(client.Done, "")
	})
}

func TestStepDoesNotRunAfterItsAttemptsWereLowered(t *testing.T) {
	onBothProtocols(t, client.QueueSettings{}, func(s *stepScene) {
		s.work(s.queue, client.WorkerOptions{}, func(ctx context.Context, d client.Delivery) error {
			attempts := client.Attempts(2 - len(d.Failures))
			return d.Do(ctx, "pay", func(context.Context) error { return errDeclined }, attempts)
		})
		s.ends(client.Dead, "attempts_used: ")
	})
}

// waitBesideHang is a job whose step "pay" runs until its context ends, beside a wait.
func waitBesideHang(waits chan<- struct{}) handler {
	return func(ctx context.Context, d client.Delivery) error {
		hang := func(ctx context.Context) error { <-ctx.Done(); return ctx.Err() }
		pay := inBackground(ctx, d, "pay", hang, client.Attempts(1))
		if !d.Has("pay") {
			_ = d.Wait(ctx, "later", time.Hour)
			waits <- struct{}{}
		}
		return pay()
	}
}

func TestStepUsesNoTryInAShutdown(t *testing.T) {
	onBothProtocols(t, client.QueueSettings{MaxAttempts: 2}, func(s *stepScene) {
		waits := make(chan struct{}, 1)
		stop := s.work(s.queue, client.WorkerOptions{}, waitBesideHang(waits))
		<-waits
		stop()
		s.work(s.queue, client.WorkerOptions{}, func(ctx context.Context, d client.Delivery) error {
			return d.Do(ctx, "pay", nothing, client.Attempts(1))
		})
		s.ends(client.Done, "")
	})
}
