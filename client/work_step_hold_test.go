package client_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/clienttest"
	"github.com/fastqueue/fastqueue/client/internal/apphook"
)

func steps(words string) handler { return program(words, new([]string)) }

// after runs a handler after a pause outside any step.
func after(pause time.Duration, next handler) handler {
	return func(ctx context.Context, d client.Delivery) error {
		select {
		case <-time.After(pause):
			return next(ctx, d)
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// beside runs two handlers like an errgroup: an error of the first one cancels the second one.
func beside(first, second handler) handler {
	return func(ctx context.Context, d client.Delivery) error {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		ofSecond := make(chan error, 1)
		go func() { ofSecond <- second(ctx, d) }()
		err := first(ctx, d)
		if err != nil {
			cancel()
			<-ofSecond
			return err
		}
		return <-ofSecond
	}
}

// savedAfter returns the entries for words. The handler has asked for each one after a time.
func savedAfter(replay time.Duration, words string) []client.StepEntry {
	all := entries(words)
	for i := range all {
		all[i].ReplayMs = replay.Milliseconds()
	}
	return all
}

func TestHowLongARenamedStepIsHeld(t *testing.T) {
	for _, test := range []struct {
		replay, want time.Duration
		attempt      int
	}{
		{0, 2 * time.Second, 1}, {0, 6 * time.Second, 3}, {0, time.Minute, 500},
		{3 * time.Second, 8 * time.Second, 1}, {3 * time.Second, 10 * time.Second, 5},
		{time.Hour, 2*time.Hour + 2*time.Second, 1},
	} {
		synctest.Test(t, func(t *testing.T) {
			var ran []string
			d := client.Delivery{
				Steps:            savedAfter(test.replay, "step:charge"),
				SystemAttributes: map[string]string{"ApproximateReceiveCount": strconv.Itoa(test.attempt)},
			}
			began := time.Now()
			a := clienttest.Run(t.Context(), d, program("pay", &ran))
			wantEqual(t, fmt.Sprintf("hold of %+v", test), time.Since(began), test.want)
			wantEqual(t, "held, and steps", fmt.Sprint(isHeld(a), ran), "true []")
		})
	}
}

func TestLoopInAnotherOrderIsToldToSort(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := clienttest.Run(t.Context(), client.Delivery{Steps: entries("step:mail-a")}, steps("mail-b mail-a"))
		wantText(t, "error", a.Err, "sort the items")
	})
}

func TestRunHoldsNoSlowBranch(t *testing.T) {
	collectLog(t)
	call := func(ctx context.Context, d client.Delivery) error {
		_, err := client.Call[int](ctx, d, "slow", "rows", client.Message{Body: "1"})
		return err
	}
	for name, slow := range map[string]handler{"step": steps("slow"), "call": call} {
		synctest.Test(t, func(t *testing.T) {
			runs := 0
			job := func(ctx context.Context, d client.Delivery) error {
				fast := steps("fast")
				if runs++; runs == 1 { // the slow branch saves its entry first
					fast = after(11*time.Second, fast)
				}
				return together(fast, after(9*time.Second, slow))(ctx, d)
			}
			a := clienttest.Run(t.Context(), client.Delivery{}, job, clienttest.WithChildren("slow", 1))
			wantEqual(t, name, a.Err, nil)
			wantEqual(t, "first entry", fmt.Sprint(a.Steps[0].Name, a.Steps[0].ReplayMs), "slow10000")
			wantEqual(t, "last entry", a.Steps[len(a.Steps)-1].Name, "fast")
		})
	}
}

func TestHeldStepCanBeCancelled(t *testing.T) {
	for name, test := range map[string]struct {
		then   handler
		isHeld bool
	}{
		"fallback": {steps("fallback"), false},
		"success":  {func(context.Context, client.Delivery) error { return nil }, true},
		"GiveUp":   {func(context.Context, client.Delivery) error { return client.GiveUp(errOutage) }, true},
	} {
		synctest.Test(t, func(t *testing.T) {
			var ran []string
			job := func(ctx context.Context, d client.Delivery) error {
				short, cancel := context.WithTimeout(ctx, 3*time.Second)
				defer cancel()
				err := program("live", &ran)(short, d)
				wantEqual(t, "the step has timed out", errors.Is(err, context.DeadlineExceeded), true)
				return test.then(ctx, d)
			}
			d, began := client.Delivery{Steps: savedAfter(time.Hour, "step:fallback")}, time.Now()
			a := clienttest.Run(t.Context(), d, job)
			wantEqual(t, name, fmt.Sprint(isHeld(a), a.Err != nil), fmt.Sprint(test.isHeld, test.isHeld))
			wantEqual(t, "time and steps", fmt.Sprint(time.Since(began), ran), "3s []")
		})
	}
}

func TestHoldEndsWithTheRun(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		d, began := client.Delivery{Steps: savedAfter(time.Hour, "step:charge")}, time.Now()
		a := clienttest.Run(ctx, d, func(ctx context.Context, d client.Delivery) error {
			return steps("pay")(context.WithoutCancel(ctx), d)
		})
		wantEqual(t, "held, and time", fmt.Sprint(isHeld(a), time.Since(began)), "true 5s")
	})
}

func TestCheckWaitsOnlyForOtherBranches(t *testing.T) {
	for name, test := range map[string]struct {
		replay time.Duration
		job    handler
		want   string
	}{
		"slow branch":   {40 * time.Second, beside(steps("new"), after(40*time.Second, steps("slow"))), "false 40s"},
		"lost branch":   {time.Hour, beside(steps("new"), after(time.Hour, steps("slow"))), "true 1m0s"},
		"one goroutine": {time.Hour, steps("new slow"), "true 0s"},
	} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			err := apphook.Replay(t.Context(), client.Peeked{Steps: savedAfter(test.replay, "step:slow")}, test.job)
			isChanged := err != nil && strings.Contains(err.Error(), "code_changed")
			wantEqual(t, fmt.Sprint(name, ": ", err), fmt.Sprint(isChanged, time.Since(began)), test.want)
		})
	}
}

// The handler gets to its fallback only after the first step has begun, so a hold would never end.
func TestCancelledStepIsNotNewInAReplay(t *testing.T) {
	onBothProtocols(t, client.QueueSettings{MaxAttempts: 3}, func(s *stepScene) {
		var tries atomic.Int64
		s.work(s.queue, client.WorkerOptions{}, func(ctx context.Context, d client.Delivery) error {
			liveCtx, cancel := context.WithCancel(ctx)
			defer cancel()
			live := inBackground(liveCtx, d, "live", func(ctx context.Context) error {
				if tries.Add(1) == 1 {
					<-ctx.Done()
					return ctx.Err()
				}
				return nil
			})
			err := d.Do(ctx, "fallback", nothing)
			cancel()
			return errors.Join(err, live())
		})
		s.ends(client.Done, "")
		wantEqual(s, "tries", tries.Load(), 2)
	})
}

func TestStepsWaitForTheLevel(t *testing.T) {
	if testing.Short() {
		t.Skip("runs a node")
	}
	address, key := exampleNode()
	node := httputil.NewSingleHostReverseProxy(checked(url.Parse(address)))
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		r.Header.Set("FastQueue-Features", "tries, rollbacks") // deliveries then lack Level, as at level 6
		node.ServeHTTP(w, r)
	}))
	t.Cleanup(proxy.Close)
	s := &stepScene{T: t}
	s.c = checked(client.New(client.Config{URLs: []string{proxy.URL}, APIKey: key, Protocol: client.OnlyHTTP}))
	t.Cleanup(s.c.Close)
	for _, code := range []string{"charge", "~cool", "?paid", ""} {
		var ran []string
		var reported error
		s.nextQueue(client.QueueSettings{MaxAttempts: 1})
		o := client.WorkerOptions{Limit: 1, OnError: func(err error) { reported = err }}
		check(s.c.Work(t.Context(), s.queue, o, program(code, &ran)))
		job := s.job()
		if code == "" {
			wantEqual(t, "a job without steps", job.State, client.Done)
			continue
		}
		wantText(t, code, reported, "wait until it has level 7")
		wantEqual(t, code, fmt.Sprint(job.State, job.Waiting, job.Attempts, len(job.Steps), ran), "delayed<nil> 0 0 []")
	}
}

func TestCancelledStepStaysCancelledWhenTheHoldEndsAtOnce(t *testing.T) {
	for range 50 { // the held goroutine usually wakes up after the fallback
		synctest.Test(t, func(t *testing.T) {
			hasRun := false
			job := func(ctx context.Context, d client.Delivery) error {
				held, cancel := context.WithCancel(ctx)
				ended := make(chan error)
				go func() {
					ended <- d.Do(held, "live", func(context.Context) error { hasRun = true; return nil })
				}()
				synctest.Wait()
				cancel()
				err := steps("fallback")(ctx, d)
				wantEqual(t, "is cancelled", errors.Is(<-ended, context.Canceled), true)
				return err
			}
			a := clienttest.Run(t.Context(), client.Delivery{Steps: entries("step:fallback")}, job)
			wantEqual(t, "error, and the step has run", fmt.Sprint(a.Err, hasRun), "<nil> false")
		})
	}
}
