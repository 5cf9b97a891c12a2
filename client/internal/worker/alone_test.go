package worker

import (
	"context"
	"testing"
	"time"
)

func TestLoneJobKeepsItsPlaceWithoutAConfirmation(t *testing.T) {
	w := New(t.Context(), nil, Options{Concurrency: 1, VisibilityTimeout: defaultLease})
	j := &Job{Alone: true, arrived: time.Now()}
	w.giveSlot(j)
	if w.check(j, j.arrived.Add(2*longestAhead)); j.ctx.Err() != nil {
		t.Error("the job is returned like a prefetched one")
	}
	if w.check(j, j.arrived.Add(defaultLease/2)); context.Cause(j.ctx) != errNotBegun {
		t.Error("the job still waits after half of its lease")
	}
}
