package client

import (
	"context"
	"net/http"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestJobOfALateFrameBeginsOnlyWithALease(t *testing.T) {
	for name, test := range map[string]struct {
		stall time.Duration // of the first frame with jobs
		taken bool
		runs  int64
	}{
		"another worker has deleted it": {stall: 3 * time.Second, taken: true},
		"half of the lease is over":     {stall: 1200 * time.Millisecond, runs: 1},
		"the lease expires on the way":  {stall: 3 * time.Second, runs: 1},
	} {
		synctest.Test(t, func(t *testing.T) {
			q := &fakeQueue{}
			q.add("a")
			var requests, runs atomic.Int64
			c := fakeClient(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if q.ServeHTTP(w, r); requests.Add(1) > 1 {
					return
				}
				if time.Sleep(test.stall); test.taken {
					q.delete("a/1")
				}
			}))
			ctx, stop := context.WithTimeout(t.Context(), time.Minute)
			defer stop()
			err := c.Work(ctx, "q", WorkerOptions{VisibilityTimeout: 2 * time.Second}, func(_ context.Context, d Delivery) error {
				if runs.Add(1); d.ReceiveCount() == 1 {
					t.Errorf("%s: the job begins with its old lease", name)
				}
				return nil
			})
			if err != nil || runs.Load() != test.runs {
				t.Errorf("%s: %d runs, error %v", name, runs.Load(), err)
			}
		})
	}
}

func TestLinkClock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		at := func(second int64) time.Time { return start.Add(time.Duration(second) * time.Second) }
		c := linkClock{start, 100_000}
		for _, frame := range []struct {
			name                         string
			subscribed, time, read, want int64 // seconds
		}{
			{"late after a late first frame", 3, 104, 7, 4},
			{"in time", 3, 110, 10, 10},
			{"the node's time has jumped forwards", 3, 511, 11, 11},
			{"late after that", 3, 512, 15, 12},
			{"the node's time has jumped back", 16, 17, 17, -483},
			{"in time after that", 16, 60, 60, 59},
		} {
			time.Sleep(time.Until(at(frame.read)))
			if got := c.leased(frame.time*1000, at(frame.subscribed)); !got.Equal(at(frame.want)) {
				t.Errorf("%s: leased after %s, want %d s", frame.name, got.Sub(start), frame.want)
			}
		}
	})
}
