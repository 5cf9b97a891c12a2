package probe

import (
	"hash/maphash"
	"sync"
	"sync/atomic"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

const (
	// maxPairs limits the remembered pairs of caller and queue. A further pair replaces any other.
	maxPairs = 16_384
	// acceptedToForget is how many sends in a row must succeed to end the probes. One would be too
	// few, because a full queue accepts a send whenever a worker finishes a job.
	acceptedToForget = 4
)

// isLasting reports whether the next send will probably get the same error.
func isLasting(code string) bool {
	switch code {
	case errcode.QueueFull, errcode.SubscriberFull, errcode.QueueNotFound, errcode.Forbidden,
		errcode.Unauthenticated, errcode.APIKeyInvalid, errcode.NoRule:
		return true
	}
	return false
}

// rejections remembers which queues have recently rejected which callers.
type rejections struct {
	size atomic.Int32 // len(left), which saves the hash and the lock while nobody is rejected

	mu   sync.RWMutex
	left map[uint64]int // hash of a pair -> accepted sends until the pair is forgotten
}

var seed = maphash.MakeSeed()

func hashOf(by *fsmpb.Principal, queue string) uint64 {
	type pair struct {
		user, apiKey   uint64
		subject, queue string
	}
	apiKey := maphash.Bytes(seed, by.GetApiKey())
	return maphash.Comparable(seed, pair{by.GetUser(), apiKey, by.GetSubject().GetId(), queue})
}

func (r *rejections) isEmpty() bool { return r.size.Load() == 0 }

func (r *rejections) has(by *fsmpb.Principal, queue string) bool {
	if r.isEmpty() {
		return false
	}
	pair := hashOf(by, queue)
	r.mu.RLock()
	defer r.mu.RUnlock()
	return r.left[pair] > 0
}

func (r *rejections) rejected(by *fsmpb.Principal, queue string) {
	pair := hashOf(by, queue)
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.left[pair] == 0 && len(r.left) == maxPairs {
		for other := range r.left {
			delete(r.left, other)
			break
		}
	}
	r.left[pair] = acceptedToForget
	r.size.Store(int32(len(r.left)))
}

func (r *rejections) accepted(by *fsmpb.Principal, queue string) {
	if !r.has(by, queue) {
		return
	}
	pair := hashOf(by, queue)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.left[pair]--
	if r.left[pair] <= 0 {
		delete(r.left, pair)
	}
	r.size.Store(int32(len(r.left)))
}
