//go:build long

package clienttest

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
)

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
