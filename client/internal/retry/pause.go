package retry

import (
	"context"
	"math/rand/v2"
	"time"
)

// The pauses between two attempts at all nodes.
const (
	FirstPause   = 100 * time.Millisecond
	LongestPause = time.Second
)

// Pause waits for about d before a retry. It varies the time by half, so
// that clients do not return together. It returns false if ctx ends or its deadline is too close.
func Pause(ctx context.Context, d time.Duration) bool {
	shortest, longest := d/2, d+d/2
	if deadline, ok := ctx.Deadline(); ok {
		longest = min(longest, time.Until(deadline))
	}
	return shortest <= longest && Sleep(ctx, shortest+rand.N(longest-shortest+1))
}

// Sleep waits for d. It returns false if ctx ends before.
func Sleep(ctx context.Context, d time.Duration) bool {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
		return true
	case <-ctx.Done():
		return false
	}
}
