package auth

import (
	"context"
	"errors"
	"net/netip"
	"runtime"
	"slices"
	"sync"

	"github.com/fastqueue/fastqueue/fsm/memory"
)

// MaxHashWaiting limits how many callers wait for a Hasher.
const MaxHashWaiting = 100

// ErrBusy means that too many callers are waiting. A retry after a second may succeed.
var ErrBusy = errors.New("too many passwords are being checked")

// Hasher hashes and verifies passwords. It uses at most half of the CPU cores, so that many logins
// do not slow down messages. The next turn goes to the client address with the fewest waiting
// callers. Attackers with one address therefore do not delay the logins of others. A Hasher is safe
// for concurrent use.
type Hasher struct {
	dummy string // for users who do not exist

	mu      sync.Mutex // guards everything below
	free    int        // hashes that can start now
	waiting []*hashWaiter
}

// hashWaiter is a caller that waits for its turn.
type hashWaiter struct {
	client netip.Addr
	turn   chan error // gets nil at its turn, or ErrBusy
}

// NewHasher returns a Hasher for this machine's cores.
func NewHasher() *Hasher { return NewHasherWithin(0) }

// NewHasherWithin returns a Hasher whose concurrent hashes take at most an eighth of a memory limit.
// A container can have little memory on a machine with many cores.
func NewHasherWithin(limit memory.Limit) *Hasher {
	concurrent := runtime.GOMAXPROCS(0) / 2
	if limit > 0 {
		concurrent = min(concurrent, int(limit/8/(hashMemoryKiB<<10)))
	}
	p := parameters{memoryKiB: hashMemoryKiB, passes: hashPasses, lanes: hashLanes,
		salt: make([]byte, hashSaltBytes), key: make([]byte, hashKeyBytes)}
	return &Hasher{free: max(1, concurrent), dummy: p.String()}
}

// enter waits for a turn. Call leave after each enter without an error.
func (h *Hasher) enter(ctx context.Context, client netip.Addr) error {
	if client.Is6() { // a client can have a whole /48 network
		client = netip.PrefixFrom(client, 48).Masked().Addr()
	}
	w := &hashWaiter{client, make(chan error, 1)}
	if err := h.queue(w); err != nil {
		return err
	}
	select {
	case err := <-w.turn:
		return err
	case <-ctx.Done():
	}
	if !h.remove(w) && <-w.turn == nil { // its turn came at the same time
		h.leave()
	}
	return ctx.Err()
}

// queue starts a caller at once or lets it wait. If too many wait, it may replace one from the
// address with the most waiting callers.
func (h *Hasher) queue(w *hashWaiter) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.free > 0 {
		h.free--
		w.turn <- nil
		return nil
	}
	if len(h.waiting) >= MaxHashWaiting {
		most := slices.MaxFunc(h.waiting, h.compare)
		if h.waitingFrom(most.client) <= h.waitingFrom(w.client)+1 {
			return ErrBusy
		}
		h.waiting = slices.DeleteFunc(h.waiting, func(w *hashWaiter) bool { return w == most })
		most.turn <- ErrBusy
	}
	h.waiting = append(h.waiting, w)
	return nil
}

// remove reports whether a caller was still waiting.
func (h *Hasher) remove(w *hashWaiter) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	i := slices.Index(h.waiting, w)
	if i >= 0 {
		h.waiting = slices.Delete(h.waiting, i, i+1)
	}
	return i >= 0
}

// leave ends a turn and gives it to the next caller.
func (h *Hasher) leave() {
	h.mu.Lock()
	defer h.mu.Unlock()
	if len(h.waiting) == 0 {
		h.free++
		return
	}
	next := slices.MinFunc(h.waiting, h.compare)
	h.waiting = slices.DeleteFunc(h.waiting, func(w *hashWaiter) bool { return w == next })
	next.turn <- nil
}

// compare orders callers by how many wait from the same address.
func (h *Hasher) compare(a, b *hashWaiter) int {
	return h.waitingFrom(a.client) - h.waitingFrom(b.client)
}

func (h *Hasher) waitingFrom(client netip.Addr) (n int) {
	for _, w := range h.waiting {
		if w.client == client {
			n++
		}
	}
	return n
}
