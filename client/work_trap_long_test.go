//go:build long

package client_test

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/clienttest"
)

func TestRenamedWaitIsHeld(t *testing.T) {
	approved := client.Delivery{Steps: []client.StepEntry{{Kind: client.KindSignal, Name: "approval", Awaited: true}}}
	waitFor := func(name string) handler {
		return func(ctx context.Context, d client.Delivery) error {
			_, err := client.WaitFor[string](ctx, d, name, time.Hour)
			return err
		}
	}
	skip := func(ctx context.Context, d client.Delivery) error { return d.Do(ctx, "ship", nothing) }
	wantText(t, "renamed", clienttest.Run(t.Context(), approved, waitFor("sign-off")).Err, "code_changed")
	wantEqual(t, "unchanged", clienttest.Run(t.Context(), approved, waitFor("approval")).Err, nil)
	wantEqual(t, "skipped", clienttest.Run(t.Context(), approved, skip).Err, nil)
}

func TestRenamedStepKeepsItsUsedTry(t *testing.T) {
	onBothProtocols(t, client.QueueSettings{MaxAttempts: 2}, func(s *stepScene) {
		var charges atomic.Int32
		s.work(s.queue, client.WorkerOptions{}, func(ctx context.Context, d client.Delivery) error {
			name := "charge"
			if d.Has("charge") {
				name = "pay"
			}
			return d.Do(ctx, name, func(context.Context) error {
				charges.Add(1)
				return client.RetryAfter(0, errOutage)
			}, client.Attempts(2))
		})
		s.ends(client.Dead, "code_changed")
		wantEqual(s, "charges", charges.Load(), 1)
	})
}
