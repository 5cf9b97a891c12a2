package client

import (
	"context"
	"sync"
	"testing"
	"time"
)

func TestLoneJobKeepsItsPlaceWithoutAConfirmation(t *testing.T) {
	w := (&Client{}).newWorker(t.Context(), "q", WorkerOptions{}.withDefaults(), nil, new(sync.Mutex))
	j := &job{pushedJob: pushedJob{Alone: true}, arrived: time.Now()}
	w.giveSlot(j)
	if w.check(j, j.arrived.Add(2*longestAhead)); j.ctx.Err() != nil {
		t.Error("the job is returned like a prefetched one")
	}
	if w.check(j, j.arrived.Add(DefaultVisibility/2)); context.Cause(j.ctx) != errNotBegun {
		t.Error("the job still waits after half of its lease")
	}
}
