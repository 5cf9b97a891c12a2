package client

import (
	"context"
	"net/http"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestJobOfALateResponseBeginsOnlyWithALease(t *testing.T) {
	for name, test := range map[string]struct {
		stall time.Duration // of each response
		taken bool
		runs  int64
	}{
		"another worker has deleted it": {stall: 3 * time.Second, taken: true},
		"all responses are slow":        {stall: 1200 * time.Millisecond, runs: 1},
		"all leases expire on the way":  {stall: 3 * time.Second, runs: 1},
	} {
		synctest.Test(t, func(t *testing.T) {
			q := &fakeQueue{}
			q.add("a")
			c, err := New(Config{URLs: []string{"http://fake:1"}, APIKey: "key", Transport: handlerTransport{http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				q.ServeHTTP(w, r)
				if time.Sleep(test.stall); test.taken {
					q.delete("a/1")
				}
			})}})
			if err != nil {
				t.Fatal(err)
			}
			ctx, stop := context.WithTimeout(t.Context(), time.Minute)
			defer stop()
			var runs atomic.Int64
			err = c.Work(ctx, "q", WorkerOptions{VisibilityTimeout: 2 * time.Second}, func(context.Context, Delivery) error {
				if runs.Add(1); len(q.leasedNow()) == 0 {
					t.Errorf("%s: the job begins without a lease", name)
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
