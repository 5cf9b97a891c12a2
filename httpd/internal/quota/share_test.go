package quota

import (
	"context"
	"testing"
	"testing/synctest"
)

func leak(q *Quota, user uint64) int64 {
	for q.TryTake(user, 1) {
	}
	return q.UsedBy(user)
}

func TestUserGetsThreeQuartersOfWhatOthersLeave(t *testing.T) {
	q := New(6400)
	for user, want := range []int64{4800, 1200, 300} {
		if got := leak(q, uint64(user)); got != want {
			t.Errorf("user %d has %d, want %d", user, got, want)
		}
	}
	body := Holding{Quota: q, User: 9}
	if !body.Grow(10) || !body.Grow(100) || body.Grow(101) {
		t.Errorf("the only request of a user has grown to %d of the last 100", body.N)
	}
}

func TestWholeQuotaHasSharesOnlyBesideOthers(t *testing.T) {
	alone, shared := NewWhole(101), NewWhole(101)
	shared.TryTake(2, 1)
	if a, b := leak(alone, 1), leak(shared, 1); a != 101 || b != 75 {
		t.Errorf("a user has %d alone, and %d beside another", a, b)
	}
}

func TestWaitersGetOnlyTheirShare(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := New(64)
		leak(q, 1)
		leak(q, 2)
		ended := make(chan error, 3)
		wait := func(ctx context.Context, n int64) {
			go func() { ended <- q.Wait(ctx, 2, n) }()
			synctest.Wait()
		}
		expect := func(when string, want int) {
			synctest.Wait()
			if len(ended) != want {
				t.Fatalf("%s, %d waits have ended, want %d", when, len(ended), want)
			}
		}
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		wait(t.Context(), 1)
		wait(ctx, 30)
		wait(t.Context(), 1)
		expect("at the share", 0)
		q.Release(1, 8)
		expect("after a release by another user", 1)
		cancel()
		expect("without the large request", 3)
		if used := q.UsedBy(2); used != 14 || q.line.Len() != 0 {
			t.Errorf("the user has %d, and %d users wait", used, q.line.Len())
		}
	})
}
