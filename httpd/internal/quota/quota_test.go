package quota

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

// One user can have three quarters, and all users together the whole quota.
func TestQuotaOfOneUser(t *testing.T) {
	q := New(100)
	for _, c := range []struct {
		user  uint64
		n     int64
		taken bool
	}{{1, 76, false}, {1, 75, true}, {1, 1, false}, {2, 26, false}, {2, 20, true}, {3, 5, true}, {3, 1, false}} {
		if taken := q.TryTake(c.user, c.n); taken != c.taken {
			t.Errorf("user %d takes %d: %v", c.user, c.n, taken)
		}
	}
	q.Release(1, 75)
	q.Release(2, 20)
	q.Release(3, 5)
	if len(q.users) != 0 || !q.TryTake(1, 75) {
		t.Errorf("%d users are left after all was released", len(q.users))
	}
}

// Only requests of the user who has used up the quota wait.
func TestFullQuotaDelaysOnlyItsUser(t *testing.T) {
	q := New(100)
	if err := q.take(t.Context(), 1, 75); err != nil {
		t.Fatal(err)
	}
	waited := make(chan error)
	go func() { waited <- q.take(t.Context(), 1, 20) }()
	for q.Waiting.Load() == 0 {
		time.Sleep(time.Millisecond)
	}
	if err := q.take(t.Context(), 1, 20); !errors.Is(err, errQuotaExceeded) {
		t.Errorf("more than a quarter waits: %v", err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := q.take(ctx, 2, 25); err != nil {
		t.Errorf("another user: %v", err)
	}
	q.Release(1, 75)
	if err := <-waited; err != nil {
		t.Errorf("after a release: %v", err)
	}
	if _, used := q.Usage(); used != 45 {
		t.Errorf("%d are used", used)
	}
}

// A user with many requests does not delay the request of another user.
func TestUsersTakeTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := New(Turns)
		var order []uint64
		for _, user := range []uint64{1, 1, 1, 1, 2} {
			go func() {
				end, ok := q.Turn(t.Context(), user)
				if !ok {
					t.Errorf("user %d has no turn", user)
					return
				}
				time.Sleep(time.Second) // virtual time
				order = append(order, user)
				end()
			}()
			synctest.Wait()
		}
		time.Sleep(time.Minute)
		synctest.Wait()
		if want := []uint64{1, 2, 1, 1, 1}; !slices.Equal(order, want) {
			t.Errorf("the users had their turns in the order %v, want %v", order, want)
		}
	})
}
