package quota

import (
	"container/list"
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/fastqueue/fastqueue/cluster"
	"github.com/fastqueue/fastqueue/fsm/errcode"
)

// quotaWait is how long a request waits for its part of a quota.
const quotaWait = time.Second

// modestCount is how many connections or long polls a user gets as long as any are left. One
// ordinary program needs that many, so they are no sign of a leak.
const modestCount = 10

var errQuotaExceeded = errors.New("quota used up")

// Quota is a number of bytes, long polls or connections that requests share. All clients without a
// credential are user 0.
//
// A user gets three quarters of what the others leave, so that a few users who leak cannot fill
// it: of 640, three of them get 480, 120 and 30. A user's only request can take all that is left.
type Quota struct {
	Max     int64
	Waiting atomic.Int64 // how much requests wait for

	maxPerUser int64

	mu    sync.Mutex // guards the following fields, and all users and waiters
	held  int64
	users map[uint64]*userQuota
	line  list.List // the users with waiters, in the order of their turns
}

// userQuota is the part of one user. It exists while requests of the user hold some of it or wait
// for it.
type userQuota struct {
	held, wanted int64
	waiters      list.List     // the oldest first
	place        *list.Element // in Quota.line; nil without waiters
}

type waiter struct {
	n       int64
	granted chan struct{}
}

func threeQuarters(n int64) int64 { return n - n/4 }

// New returns a quota of which a user who is alone gets three quarters.
func New(n int64) *Quota {
	return &Quota{Max: n, maxPerUser: threeQuarters(n), users: map[uint64]*userQuota{}}
}

// NewWhole returns a quota of which a user who is alone gets everything.
func NewWhole(n int64) *Quota {
	q := New(n)
	q.maxPerUser = n
	return q
}

func (q *Quota) MaxPerUser() int64 { return q.maxPerUser }

// Usage returns how many users hold or wait for a part of the quota, and how much that is.
func (q *Quota) Usage() (users int, n int64) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, u := range q.users {
		n += u.held + u.wanted
	}
	return len(q.users), n
}

// IsHalfUsed reports whether requests hold more than half of the quota.
func (q *Quota) IsHalfUsed() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.held > q.Max/2
}

// enter locks the quota and returns the part of a user. Call leave afterwards.
func (q *Quota) enter(user uint64) *userQuota {
	q.mu.Lock()
	u := q.users[user]
	if u == nil {
		u = &userQuota{}
		q.users[user] = u
	}
	return u
}

func (q *Quota) leave(user uint64, u *userQuota) {
	if u.held == 0 && u.place == nil {
		delete(q.users, user)
	}
	q.mu.Unlock()
}

// grant gives n more to a request that already holds own, if the share of its user allows that.
func (q *Quota) grant(u *userQuota, own, n int64) bool {
	others := q.held - u.held
	share := q.Max - others
	isModest := u.held == own || u.held+n <= modestCount
	if others > 0 && !isModest {
		share = threeQuarters(share)
	}
	if u.held+n > min(share, q.maxPerUser) {
		return false
	}
	u.held += n
	q.held += n
	return true
}

// TryTake takes n, or returns false if there is not enough left for the user.
func (q *Quota) TryTake(user uint64, n int64) bool { return q.tryGrow(user, 0, n) }

func (q *Quota) tryGrow(user uint64, own, n int64) bool {
	u := q.enter(user)
	defer q.leave(user, u)
	return u.place == nil && q.grant(u, own, n)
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
	if err := ctx.Err(); err != nil {
		return err
	}
	w := waiter{n, make(chan struct{})}
	u := q.enter(user)
	element := u.waiters.PushBack(w)
	u.wanted += n
	if u.place == nil {
		u.place = q.line.PushBack(u)
	}
	q.wake(u)
	q.leave(user, u)

	select {
	case <-w.granted:
		return nil
	case <-ctx.Done():
	}
	u = q.enter(user)
	defer q.leave(user, u)
	select {
	case <-w.granted: // just before the lock
		return nil
	default:
	}
	q.removeWaiter(u, element)
	q.wake(u) // the next request may be smaller
	return ctx.Err()
}

// wake grants the waiting requests of a user in order, as far as they fit.
func (q *Quota) wake(u *userQuota) {
	for first := u.waiters.Front(); first != nil; first = u.waiters.Front() {
		w := first.Value.(waiter)
		if !q.grant(u, 0, w.n) {
			return
		}
		q.removeWaiter(u, first)
		close(w.granted)
	}
}

func (q *Quota) removeWaiter(u *userQuota, element *list.Element) {
	u.wanted -= u.waiters.Remove(element).(waiter).n
	if u.waiters.Len() == 0 {
		q.line.Remove(u.place)
		u.place = nil
	}
}

// Release returns n. Waiting requests of other users get it first.
func (q *Quota) Release(user uint64, n int64) {
	u := q.enter(user)
	defer q.leave(user, u)
	if n > u.held {
		panic("quota: released more than held")
	}
	u.held -= n
	q.held -= n
	if u.place != nil {
		q.line.MoveToBack(u.place)
	}
	for place := q.line.Front(); place != nil; {
		next := place.Next()
		q.wake(place.Value.(*userQuota))
		place = next
	}
}

// Holding is the part of a quota that a request holds. The zero value holds nothing.
type Holding struct {
	Quota *Quota
	User  uint64
	N     int64
}

// Grow takes more of the quota, up to n in total. It returns false if there is not enough left.
func (h *Holding) Grow(n int64) bool {
	if !h.Quota.tryGrow(h.User, h.N, n-h.N) {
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

// UsedBy returns how much of the quota a user holds or waits for.
func (q *Quota) UsedBy(user uint64) int64 {
	q.mu.Lock()
	defer q.mu.Unlock()
	if u := q.users[user]; u != nil {
		return u.held + u.wanted
	}
	return 0
}

// HasOthers reports whether another user holds a part of the quota.
func (q *Quota) HasOthers(user uint64) bool {
	u := q.enter(user)
	defer q.leave(user, u)
	return q.held > u.held
}

// ConnectionsError is the error for a user whose share of a node's connections is used up.
func ConnectionsError(connections *Quota) error {
	return &errcode.Error{Code: cluster.CodeOverloaded, Detail: fmt.Sprintf(
		"This node has %d connections for streams, long polls and reads, and one user can have three "+
			"quarters of what the others leave. Retry later or use another node.", connections.Max)}
}
