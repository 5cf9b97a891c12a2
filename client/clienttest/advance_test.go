package clienttest

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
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
