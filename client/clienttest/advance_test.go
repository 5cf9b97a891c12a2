package clienttest

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/app"
)

const day = 24 * time.Hour

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// useOwnProgram keeps Start from finding an older program in the PATH.
func useOwnProgram(t testing.TB) {
	built, err := buildOnce()
	must(t, err)
	t.Setenv("PATH", filepath.Dir(built)+string(os.PathListSeparator)+os.Getenv("PATH"))
}

// threeDays runs a workflow with a sleeping child and a timeout, beside an hourly schedule.
func threeDays(t testing.TB, node *Node) {
	shop := app.New("shop")
	var reports atomic.Int64
	// Half an hour away, so that the real time of the test adds no run.
	cron := node.Advance(t, 0).Add(30*time.Minute).UTC().Format("4") + " * * * *"
	app.Define[app.None, app.None](shop, "report", app.Options[app.None]{Cron: cron}).Handle(
		func(context.Context, client.Delivery, app.None) (app.None, error) {
			reports.Add(1)
			return nil, nil
		})
	pack := app.Define[string, string](shop, "pack").Handle(
		func(ctx context.Context, d client.Delivery, item string) (string, error) {
			return "packed " + item, d.Wait(ctx, "dry", day)
		})
	var outcome atomic.Value
	order := app.Define[string, app.None](shop, "order").Handle(
		func(ctx context.Context, d client.Delivery, item string) (app.None, error) {
			parcel, err := pack.Call(ctx, d, "pack", item)
			if err == nil {
				_, err = client.WaitFor[bool](ctx, d, "collected", 2*day)
			}
			if _, timedOut := errors.AsType[*client.SignalTimeoutError](err); !timedOut {
				return nil, err
			}
			outcome.Store(parcel + " was not collected")
			return nil, nil
		})
	node.WorkApp(t, shop)
	_, err := shop.Sync(t.Context())
	must(t, err)
	_, err = order.Send(t.Context(), "tea")
	must(t, err)
	node.Advance(t, 3*day-time.Hour)
	if outcome.Load() != nil || reports.Load() != 71 {
		t.Fatalf("an hour early: %v, %d reports", outcome.Load(), reports.Load())
	}
	node.Advance(t, time.Hour)
	if outcome.Load() != "packed tea was not collected" || reports.Load() != 72 {
		t.Fatalf("after three days: %v, %d reports", outcome.Load(), reports.Load())
	}
}

// BenchmarkThreeDays measures a whole test, with the start of its node.
func BenchmarkThreeDays(b *testing.B) {
	useOwnProgram(b)
	defer slog.SetLogLoggerLevel(slog.SetLogLoggerLevel(slog.LevelWarn))
	for b.Loop() {
		threeDays(b, Start(b))
	}
}

func TestAdvance(t *testing.T) {
	useOwnProgram(t)
	node := Start(t, "unserved", "stuck", "dates")
	c := node.Client
	send := func(t *testing.T, queue string) {
		_, err := c.Send(t.Context(), queue, client.Message{Body: "x"})
		must(t, err)
	}
	t.Run("three days", func(t *testing.T) {
		t.Cleanup(func() { // runs after the worker has ended
			must(t, c.DeleteSchedule(context.Background(), "shop.report"))
			must(t, c.DeleteQueue(context.Background(), "shop.report"))
		})
		threeDays(t, node)
	})
	t.Run("a date counts from the advanced clock", func(t *testing.T) {
		date := node.Advance(t, day).Add(90 * time.Minute)
		var woke atomic.Bool
		node.Work(t, "dates", client.WorkerOptions{}, func(ctx context.Context, d client.Delivery) error {
			err := d.WaitUntil(ctx, "date", date)
			woke.Store(err == nil)
			return err
		})
		send(t, "dates")
		for _, want := range []bool{false, true} {
			if now := node.Advance(t, time.Hour); woke.Load() != want {
				t.Errorf("at %s, the wait until %s has ended: %t", now, date, !want)
			}
		}
	})
	t.Run("a running handler holds the clock and keeps its lease", func(t *testing.T) {
		began, release := make(chan bool), make(chan bool)
		node.Work(t, "stuck", client.WorkerOptions{}, func(ctx context.Context, _ client.Delivery) error {
			close(began)
			<-release
			return ctx.Err()
		})
		sent, err := c.Send(t.Context(), "stuck", client.Message{Body: "x"})
		must(t, err)
		<-began
		_, err = c.Advance(t.Context(), day, client.AdvanceOptions{Timeout: time.Second})
		close(release)
		if err == nil || !strings.Contains(err.Error(), "by 0s of 24h0m0s, because a job of stuck still runs") {
			t.Error(err)
		}
		job := node.Wait(t, "stuck", sent.MessageID)
		must(t, job.Err())
	})
	t.Run("jobs that cannot run do not hold the clock", func(t *testing.T) {
		var runs atomic.Int64
		for queue, settings := range map[string]client.QueueSettings{
			"paused": {Paused: true}, "limited": {MaxPerPeriod: 1, RatePeriod: 3600},
		} {
			_, err := c.CreateQueue(t.Context(), queue, settings)
			must(t, err)
			node.Work(t, queue, client.WorkerOptions{}, func(context.Context, client.Delivery) error {
				runs.Add(1)
				return nil
			})
			for range 5 {
				send(t, queue)
			}
		}
		send(t, "unserved")
		node.Advance(t, 150*time.Minute)
		if runs.Load() != 3 {
			t.Errorf("%d jobs have run, want 3", runs.Load())
		}
	})
}
