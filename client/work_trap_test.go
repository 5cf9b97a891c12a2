package client_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/clienttest"
)

var refund = client.Message{Body: "refund"}

func TestWaitForASignalRefusesUnsentFollowUps(t *testing.T) {
	for name, c := range map[string]struct {
		wait   handler
		isDead bool
	}{
		"signal": {func(ctx context.Context, d client.Delivery) error {
			_, err := client.WaitFor[string](ctx, d, "approval", time.Hour)
			return err
		}, true},
		"poll": {func(ctx context.Context, d client.Delivery) error {
			_, err := client.WaitFor[string](ctx, d, "approval", 0)
			return err
		}, false},
		"sleep": {func(ctx context.Context, d client.Delivery) error { return d.Wait(ctx, "pause", time.Hour) }, false},
	} {
		a := clienttest.Run(t.Context(), client.Delivery{}, func(ctx context.Context, d client.Delivery) error {
			if err := d.Do(ctx, "charge", nothing, client.OnRollback("refunds", refund)); err != nil {
				return err
			}
			d.Send("questions", client.Message{Body: "approve?"})
			if err := c.wait(ctx, d); err != nil {
				return err
			}
			return d.Do(ctx, "ship", nothing, client.Commit())
		}, clienttest.WithSignal("approval", "ada"))
		if a.Dead != c.isDead || a.RolledBack || c.isDead != strings.Contains(fmt.Sprint(a.Err), "send them inside a step") {
			t.Errorf("%s: %+v", name, a)
		}
	}
}

func TestSendsAfterAFailureGoOutWithIt(t *testing.T) {
	for name, c := range map[string]struct {
		end    func(error) error
		option clienttest.RunOption
		want   string
	}{
		"timeout":       {func(err error) error { return err }, clienttest.WithSignal("x", 1), "refund"},
		"wrapped":       {func(err error) error { return client.GiveUp(fmt.Errorf("late: %w", err)) }, clienttest.WithSignal("x", 1), "refund"},
		"stop":          {func(err error) error { return err }, clienttest.WithStop("approval", ""), "refund"},
		"other failure": {func(error) error { return client.GiveUp(errOutage) }, clienttest.WithSignal("x", 1), ""},
	} {
		a := clienttest.Run(t.Context(), client.Delivery{}, func(ctx context.Context, d client.Delivery) error {
			_, err := client.WaitFor[string](ctx, d, "approval", time.Hour)
			if client.IsFailure(err) {
				d.Send("refunds", refund)
				return c.end(err)
			}
			return err
		}, c.option)
		sent := ""
		for _, f := range append(a.Sent, a.FollowUps...) {
			sent += f.Message.Body
		}
		wantEqual(t, name, sent, c.want)
		wantEqual(t, name+" has failed", a.Err != nil, true)
	}
}

func TestRetryAfterARefundNeitherRefundsNorShips(t *testing.T) {
	onBothProtocols(t, client.QueueSettings{MaxAttempts: 1}, func(s *stepScene) {
		refunds, shipped := s.queue+"-refunds", atomic.Bool{}
		checked(s.c.CreateQueue(s.Context(), refunds, client.QueueSettings{}))
		var isFixed atomic.Bool
		s.work(s.queue, client.WorkerOptions{}, func(ctx context.Context, d client.Delivery) error {
			d.Send(refunds, client.Message{Body: "receipt"})
			err := d.Do(ctx, "pack", func(context.Context) error {
				if isFixed.Load() {
					return nil
				}
				return client.GiveUp(errOutage)
			})
			if client.IsFailure(err) {
				d.Send(refunds, refund)
			}
			shipped.Store(err == nil)
			return err
		})
		s.ends(client.Dead, "pack")
		isFixed.Store(true)
		checked(s.c.Return(client.WithWarnings(s.Context(), func(client.Warning) {}), s.queue, client.ByID(s.id), client.ReturnOptions{}))
		s.ends(client.Dead, "pack")
		wantEqual(s, "shipped", shipped.Load(), false)
		wantEqual(s, "refunds", checked(s.c.Queue(s.Context(), refunds)).MessageCount, 1)
	})
}

func TestCallKeepsResultsWithTheirItems(t *testing.T) {
	const held = "save the list in a step"
	for name, c := range map[string]struct {
		first, later string
		results      []any
		want         string
	}{
		"other items":     {`"ada" "bob"`, `"eve" "tom"`, []any{1, 2}, held},
		"one other item":  {`"ada" "bob"`, `"ada" "eve"`, []any{1, 2}, held},
		"fewer items":     {`"ada" "bob"`, `"ada"`, []any{1, 2}, held},
		"more items":      {`"ada"`, `"eve" "tom"`, []any{1}, held},
		"other IDs":       {`{"id":1,"k":0} {"id":2,"k":0}`, `{"id":3,"k":0} {"id":4,"k":0}`, []any{1, 2}, held},
		"similar users":   {`["a",1,1] ["a",2,2] ["b",1,3]`, `["a",1,4] ["a",2,5] ["b",1,6]`, []any{1, 2, 3}, held},
		"half a grid":     {`["a",1] ["a",2] ["b",1]`, `["a",3] ["a",4] ["b",3]`, []any{1, 2, 3}, held},
		"another order":   {`"ada" "bob"`, `"bob" "ada"`, []any{1, 2}, "[2 1]"},
		"timestamps":      {`{"u":{"id":1},"at":5} {"u":{"id":2},"at":6}`, `{"at":7,"u":{"id":1}} {"at":8,"u":{"id":2}}`, []any{1, 2}, "[1 2]"},
		"the only item":   {`"ada"`, `"eve"`, []any{1}, held},
		"nothing is left": {`"ada" "bob"`, ``, []any{1, 2}, "[1 2]"},
		"no results":      {`"ada" "bob"`, `"eve" "tom"`, []any{nil, nil}, "[0 0]"},
	} {
		var got []int
		a := clienttest.Run(t.Context(), client.Delivery{}, func(ctx context.Context, d client.Delivery) (err error) {
			bodies, items := c.first, []client.Message(nil)
			if d.Has("bills") {
				bodies = c.later
			}
			for body := range strings.FieldsSeq(bodies) {
				items = append(items, client.Message{Body: body})
			}
			got, err = client.CallMany[int](ctx, d, "bills", "bill", items)
			return err
		}, clienttest.WithChildren("bills", c.results...))
		wantText(t, name, fmt.Sprint(got, a.Err), c.want)
		wantEqual(t, name+" is dead", a.Dead, c.want == held)
	}
}

func TestSingleCallCanChangeItsPayload(t *testing.T) {
	a := clienttest.Run(t.Context(), client.Delivery{}, func(ctx context.Context, d client.Delivery) error {
		_, err := client.CallWith[int](ctx, d, "bill", "bills", client.Message{Body: fmt.Sprint(d.Has("bill"))})
		return err
	}, clienttest.WithChildren("bill", 1))
	wantEqual(t, "error", a.Err, nil)
}

func TestCommitWaitsForARunningCharge(t *testing.T) {
	for _, declined := range []error{nil, client.GiveUp(errOutage)} {
		onBothProtocols(t, client.QueueSettings{}, func(s *stepScene) {
			checked(s.c.CreateQueue(s.Context(), s.queue+"-refunds", client.QueueSettings{}))
			var isCharged, isShipped, isEarly atomic.Bool
			s.work(s.queue, client.WorkerOptions{}, func(ctx context.Context, d client.Delivery) error {
				began, charge := make(chan struct{}), make(chan error)
				go func() {
					charge <- d.Do(ctx, "charge", func(context.Context) error {
						close(began)
						time.Sleep(100 * time.Millisecond) // A commit would begin meanwhile.
						isCharged.Store(declined == nil)
						return declined
					}, client.OnRollback(s.queue+"-refunds", refund))
				}()
				<-began
				return errors.Join(d.Do(ctx, "ship", func(context.Context) error {
					isShipped.Store(true)
					isEarly.Store(!isCharged.Load())
					return nil
				}, client.Commit()), <-charge)
			})
			s.reaches(map[bool]client.State{true: client.Done, false: client.Cancelled}[declined == nil])
			wantEqual(s, "shipped", isShipped.Load(), declined == nil)
			wantEqual(s, "shipped unpaid", isEarly.Load(), false)
		})
	}
}

func TestEarlySignalIsAwaitedOnceItWasRead(t *testing.T) {
	onBothProtocols(t, client.QueueSettings{}, func(s *stepScene) {
		checked(s.c.Signal(s.Context(), s.queue, client.ByID(s.id), "approval", ""))
		s.work(s.queue, client.WorkerOptions{}, func(ctx context.Context, d client.Delivery) error {
			if _, err := client.WaitFor[string](ctx, d, "approval", time.Hour); err != nil {
				return err
			}
			return d.Wait(ctx, "cooling off", time.Hour)
		})
		s.reaches(client.Delayed)
		wantEqual(s, "awaited", s.job().Steps[0].Awaited, true)
	})
}

func TestStepOutlastsTheWaitOfItsSibling(t *testing.T) {
	onBothProtocols(t, client.QueueSettings{}, func(s *stepScene) {
		var runs atomic.Int32
		s.work(s.queue, client.WorkerOptions{}, func(ctx context.Context, d client.Delivery) (err error) {
			ctx, cancel := context.WithCancel(ctx) // as an errgroup does
			var upload sync.WaitGroup
			began := make(chan struct{})
			begin := sync.OnceFunc(func() { close(began) })
			upload.Go(func() {
				defer begin()
				_ = d.Do(ctx, "upload", func(ctx context.Context) error {
					runs.Add(1)
					begin()
					time.Sleep(100 * time.Millisecond) // The wait cancels its group meanwhile.
					return ctx.Err()
				})
			})
			<-began
			defer upload.Wait()
			defer cancel()
			return d.Wait(ctx, "pause", 0)
		})
		s.ends(client.Done, "")
		wantEqual(s, "runs", runs.Load(), 1)
	})
}

func TestSendBatchReportsRejectedMessages(t *testing.T) {
	onBothProtocols(t, client.QueueSettings{MaxLength: 2}, func(s *stepScene) {
		results, err := s.c.SendBatch(s.Context(), s.queue, []client.Message{{Body: "fits"}, {Body: "full"}})
		wantText(s, "error", err, "item 1: ")
		wantEqual(s, "outcome", client.OutcomeOf(err), client.Unknown)
		wantEqual(s, "first", results[0].Err, nil)
		_, err = s.c.SendBatch(s.Context(), s.queue, []client.Message{{Body: "full"}})
		wantEqual(s, "nothing is stored", err != nil && client.OutcomeOf(err) == client.NotApplied, true)
	})
}
