package quota

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"
)

// quotaWait is how long a request waits for its part of a quota.
const quotaWait = time.Second

var errQuotaExceeded = errors.New("quota used up")

// Quota is a number of bytes or long polls that requests share. One user gets at most three
// quarters, so there is always some left for others. All clients without a credential are user 0.
type Quota struct {
	Max     int64
	room    *semaphore.Weighted
	Waiting atomic.Int64 // how much requests wait for

	mu    sync.Mutex // guards users
	users map[uint64]*userQuota
}

// userQuota is the part of one user. It exists while requests of the user hold some of it or wait
// for it.
type userQuota struct {
	room *semaphore.Weighted
	used int64 // or waited for
}

func New(n int64) *Quota {
	return &Quota{Max: n, room: semaphore.NewWeighted(n), users: map[uint64]*userQuota{}}
}

func (q *Quota) MaxPerUser() int64 { return q.Max - q.Max/4 }

// Usage returns how many users hold or wait for a part of the quota, and how much that is.
func (q *Quota) Usage() (users int, n int64) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, u := range q.users {
		n += u.used
	}
	return len(q.users), n
}

// enter returns the part of a user. Call leave with the same n afterwards.
func (q *Quota) enter(user uint64, n int64) *userQuota {
	q.mu.Lock()
	defer q.mu.Unlock()
	u := q.users[user]
	if u == nil {
		u = &userQuota{room: semaphore.NewWeighted(q.MaxPerUser())}
		q.users[user] = u
	}
	u.used += n
	return u
}

func (q *Quota) leave(user uint64, n int64) {
	q.mu.Lock()
	defer q.mu.Unlock()
	u := q.users[user]
	if u.used -= n; u.used == 0 {
		delete(q.users, user)
	}
}

// TryTake takes n, or returns false if there is not enough left for the user.
func (q *Quota) TryTake(user uint64, n int64) bool {
	u := q.enter(user, n)
	if u.room.TryAcquire(n) {
		if q.room.TryAcquire(n) {
			return true
		}
		u.room.Release(n)
	}
	q.leave(user, n)
	return false
}

// take waits up to quotaWait until there is enough left for the user. If requests already wait for
// a quarter of the quota, it fails at once, because they hold memory, too.
func (q *Quota) take(ctx context.Context, user uint64, n int64) error {
	if q.TryTake(user, n) {
		return nil
	}
	defer q.Waiting.Add(-n)
	if q.Waiting.Add(n) > max(n, q.Max/4) {
		return errQuotaExceeded
	}
	ctx, cancel := context.WithTimeout(ctx, quotaWait)
	defer cancel()
	if err := q.Wait(ctx, user, n); err != nil {
		return errors.Join(errQuotaExceeded, err)
	}
	return nil
}

// Wait takes n as soon as there is enough left for the user. Requests of one user first wait for
// each other, so that they do not delay those of others.
func (q *Quota) Wait(ctx context.Context, user uint64, n int64) error {
	u := q.enter(user, n)
	err := u.room.Acquire(ctx, n)
	if err == nil {
		if err = q.room.Acquire(ctx, n); err == nil {
			return nil
		}
		u.room.Release(n)
	}
	q.leave(user, n)
	return err
}

func (q *Quota) Release(user uint64, n int64) {
	q.mu.Lock()
	u := q.users[user]
	q.mu.Unlock()
	q.room.Release(n)
	u.room.Release(n)
	q.leave(user, n)
}

// Holding is the part of a quota that a request holds. The zero value holds nothing.
type Holding struct {
	Quota *Quota
	User  uint64
	N     int64
}

// Grow takes more of the quota, up to n in total. It returns false if there is not enough left.
func (h *Holding) Grow(n int64) bool {
	if !h.Quota.TryTake(h.User, n-h.N) {
		return false
	}
	h.N = n
	return true
}

func (h *Holding) Release() {
	if h.N > 0 {
		h.Quota.Release(h.User, h.N)
	}
	*h = Holding{}
}

// Turns is the size of a quota for work that only one request does at a time. Each request takes
// all that its user can have, so the users take turns.
const Turns = 4

// Turn waits for a quota of turns. It returns false if ctx ends first.
func (q *Quota) Turn(ctx context.Context, user uint64) (end func(), ok bool) {
	if q.Wait(ctx, user, q.MaxPerUser()) != nil {
		return nil, false
	}
	return func() { q.Release(user, q.MaxPerUser()) }, true
}
