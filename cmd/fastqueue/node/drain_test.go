package node

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

// A node that is elected again late in a long drain time has the whole limit to hand over once
// more.
func TestEachTransferOfADrainHasTheFullLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began, calls := time.Now(), 0
		drainFor(3*transferLimit, func(ctx context.Context) {
			calls++
			if end, _ := ctx.Deadline(); ctx.Err() != nil || time.Until(end) != transferLimit {
				t.Fatalf("call %d, after %s, has %s", calls, time.Since(began), time.Until(end))
			}
		})
		if length := time.Since(began); length != 3*transferLimit || calls < 100 {
			t.Errorf("%d calls in %s", calls, length)
		}
	})
}
