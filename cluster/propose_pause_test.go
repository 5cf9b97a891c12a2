package cluster

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestManyPollsRetryLessOften(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := &Node{}
		for _, test := range []struct{ polls, least, most int64 }{{3_000, 6_000, 12_000}, {100, 4_000, 4_000}} {
			ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second+time.Millisecond)
			var retries atomic.Int64
			var polls sync.WaitGroup
			for range test.polls {
				polls.Go(func() {
					for n.pausePoll(ctx) {
						retries.Add(1)
					}
				})
			}
			polls.Wait()
			cancel()
			if got := retries.Load(); got < test.least || got > test.most {
				t.Errorf("%d polls retried %d times in two seconds, want %d to %d", test.polls, got, test.least, test.most)
			}
		}
	})
}
