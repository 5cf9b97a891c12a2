//go:build system

package compatibility

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/release"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

// Version 0.3 knows neither Overflow nor the pool of a subscription, so the worker must do without them.
func TestSystemGoWorkerWaitsForRoomOnAReleasedNode(t *testing.T) {
	t.Parallel()
	checkWorkerWaitsForRoom(t, fullReleaseFrom(t, release.Level2))
}

func checkWorkerWaitsForRoom(t *testing.T, commit string) {
	// From version 0.4, follow-up jobs fill a queue to twice its limit, so only the second one waits.
	charges, want := 2, "[charge charge earlier receipt receipt]"
	if commit == release.Level2 {
		charges, want = 1, "[charge earlier receipt]"
	}
	c := startNode(t, release.Program(t, commit))
	for name, protocol := range map[string]client.Protocol{"stream": client.OnlyStream, "http": client.OnlyHTTP} {
		t.Run(name, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), nodes.Timeout)
			defer cancel()
			api := c.connect(client.Config{Username: "admin", Password: nodes.AdminPassword, Protocol: protocol})
			source, target := name+"-charges", name+"-receipts"
			get(api.EnsureQueue(ctx, source, client.QueueSettings{}))(t)
			get(api.EnsureQueue(ctx, target, client.QueueSettings{MaxLength: 1, Paused: true}))(t)
			get(api.Send(ctx, target, client.Message{Body: "earlier"}))(t)
			for range charges {
				get(api.Send(ctx, source, client.Message{Body: "charge"}))(t)
			}

			var ran []string
			var resume sync.Once
			job := func(_ context.Context, d client.Delivery) error {
				if ran = append(ran, d.Body); d.Body == "charge" {
					d.Send(target, client.Message{Body: "receipt"})
				}
				return nil
			}
			o := client.WorkerOptions{UntilEmpty: true, OnError: func(err error) {
				if !strings.Contains(err.Error(), "waiting for room") {
					t.Log(err)
					return
				}
				resume.Do(func() {
					if _, err := api.UpdateQueue(ctx, target, client.QueueUpdate{Paused: new(false)}); err != nil {
						t.Error(err)
					}
				})
			}}
			err := api.WorkQueues(ctx, o, client.Handler{Queue: source, Job: job}, client.Handler{Queue: target, Job: job})
			if err = errors.Join(err, ctx.Err()); err != nil || fmt.Sprint(ran) != want {
				t.Errorf("these jobs have run: %q; error %v", ran, err)
			}
		})
	}
}
