package client_test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
)

func TestJobWaitsForAGoroutineThatHasRunAStep(t *testing.T) {
	onBothProtocols(t, client.QueueSettings{}, func(s *stepScene) {
		var hasRun atomic.Bool
		s.work(s.queue, client.WorkerOptions{}, func(ctx context.Context, d client.Delivery) error {
			began := make(chan struct{})
			go func() {
				_ = d.Do(ctx, "first", func(context.Context) error {
					close(began)
					time.Sleep(100 * time.Millisecond) // The handler returns meanwhile.
					return nil
				})
				_ = d.Do(ctx, "second", func(context.Context) error { hasRun.Store(true); return nil })
			}()
			<-began
			return nil
		})
		s.ends(client.Done, "")
		wantEqual(s, "has run", hasRun.Load(), true)
	})
}

func TestStepAfterItsHandlerIsRejected(t *testing.T) {
	onBothProtocols(t, client.QueueSettings{}, func(s *stepScene) {
		delivered := make(chan client.Delivery, 1)
		s.work(s.queue, client.WorkerOptions{}, func(_ context.Context, d client.Delivery) error {
			delivered <- d
			return nil
		})
		s.ends(client.Done, "")
		d := <-delivered
		wantEqual(s, "rejected", errors.Is(d.Do(s.Context(), "x", nothing), client.ErrRunEnded), true)
	})
}

func TestStepOfAnotherQueueIsLogged(t *testing.T) {
	onBothProtocols(t, client.QueueSettings{}, func(s *stepScene) {
		source, children := s.create(client.QueueSettings{}), s.create(client.QueueSettings{})
		check(s.c.Cancel(s.Context(), s.queue, client.ByID(s.id)))
		job := func(ctx context.Context, d client.Delivery) error {
			err := errors.Join(d.Do(ctx, "notify", nothing), d.Wait(ctx, "nap", 0), callWith(children, "1", "1")(ctx, d))
			return client.GiveUp(errors.Join(err, errOutage))
		}
		target := s.queue
		s.queue, s.id = source, s.send(source)
		s.work(children, client.WorkerOptions{}, echo)
		s.work(source, client.WorkerOptions{}, job)
		s.ends(client.Dead, "outage")
		checked(s.c.Return(s.Context(), source, client.ByID(s.id), client.ReturnOptions{Queue: target}))
		s.queue = target
		s.work(target, client.WorkerOptions{}, job)
		s.ends(client.Dead, "outage")
		wantEqual(s, "warnings", s.logged("saved_in="+source), 3)
	})
}

func TestUnreadSignalsAreLoggedForEachJob(t *testing.T) {
	onBothProtocols(t, client.QueueSettings{}, func(s *stepScene) {
		first := s.id
		s.signal("taken")
		s.signal("early")
		s.id = s.send(s.queue)
		s.signal("taken")
		stop := s.work(s.queue, client.WorkerOptions{}, func(ctx context.Context, d client.Delivery) error {
			if d.MessageID != first {
				s.signal("belated")
			}
			_, err := client.WaitFor[int](ctx, d, "taken", client.Forever)
			return err
		})
		s.ends(client.Done, "")
		stop()
		wantEqual(s, "early", s.logged("unread_signals", "early", first), 1)
		wantEqual(s, "belated", s.logged("unread_signals", "belated", s.id), 1)
		wantEqual(s, "taken", s.logged("unread_signals", "taken"), 0)
	})
}
