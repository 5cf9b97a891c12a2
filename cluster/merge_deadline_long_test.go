//go:build long

package cluster

import (
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// For a minute, 100 sends a second arrive, whether the earlier ones have ended or not.
func TestSlowCommitsFailNoSend(t *testing.T) {
	t.Parallel()
	for _, session := range []string{"", "client"} {
		onSlowDisks(t, 500*time.Millisecond, func(c *virtualCluster) {
			var all sync.WaitGroup
			var failed atomic.Int64
			delays := make([]time.Duration, 6_000)
			for i := range delays {
				began, done := time.Now(), c.merge(1, session, sendOperation(i+1), 5*time.Second)
				all.Go(func() {
					if r := <-done; r.err != nil || r.results[0].Error != nil {
						failed.Add(1)
					}
					delays[i] = time.Since(began)
				})
				time.Sleep(10 * time.Millisecond)
			}
			all.Wait()
			if longest := slices.Max(delays); failed.Load() > 0 || longest > 2*time.Second {
				c.t.Errorf("session %q: %d sends failed, and one took %s", session, failed.Load(), longest)
			}
		})
	}
}
