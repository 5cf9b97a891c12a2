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
