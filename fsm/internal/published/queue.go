package published

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/history"
	"github.com/fastqueue/fastqueue/fsm/internal/jobstate"
	"github.com/fastqueue/fastqueue/fsm/internal/queuestate"
)

// Queue is what any goroutine may read of a queue.
type Queue struct {
	Ready    atomic.Int64                  // ready messages that can be delivered after the last batch
	Wait     atomic.Uint32                 // wait_time in seconds
	Lease    atomic.Uint32                 // visibility_timeout in seconds
	Attempts atomic.Uint32                 // max_attempts
	Direct   atomic.Bool                   // see DeliversAtOnce
	Room     atomic.Bool                   // see HasRoom
	NoJobs   atomic.Bool                   // it is a topic or a limiter
	Leases   atomic.Bool                   // it has leased messages
	Oldest   atomic.Pointer[OldestMessage] // found by a view; nil: unknown
	Blocked  atomic.Pointer[BlockedJob]    // nil: no worker waits for room
	Members  atomic.Pointer[[]string]      // of a limiter, sorted; nil: none

	FreePlaces atomic.Uint64                    // see queuestate.Queue.FreePlaces
	Quota      atomic.Pointer[queuestate.Quota] // nil: none

	ID               uint64 // of the queue; never changes
	LoadedMS         int64  // the time of the state when this process first saw the queue; never changes
	Progress         ProgressTimes
	Silence, Failing atomic.Pointer[Finding]
}

// BlockedJob is the latest job of a queue whose write was rejected for lack of room.
type BlockedJob struct {
	Number  uint64
	UntilMS int64
	By      *fsmpb.Blocker
}

// OldestMessage caches when a message was sent, because this time is stored with the content, which can be large.
type OldestMessage struct {
	Queue, Number uint64
	SentMS        int64
}

// ProgressTimes knows when the long jobs of a queue last made progress.
type ProgressTimes struct {
	Mu       sync.Mutex
	ByNumber map[uint64]int64 // only the FSM goroutine writes it. Some of its jobs may have ended

	// OldestMS is the result of the last search. Progress and new attempts only raise the true value.
	OldestMS atomic.Int64
}

// LastMS returns when a leased job last made progress. A job that has reported something before the
// state was loaded gets the benefit of the doubt, so that a restart makes no job look hung.
func (p *ProgressTimes) LastMS(m *jobstate.Message, loadedMS int64) int64 {
	p.Mu.Lock()
	defer p.Mu.Unlock()
	ms, isKnown := p.ByNumber[m.Number]
	if hasReported := m.Output != "" || m.ProgressIn == m.Deliveries || m.TriesBytes > 0; hasReported && !isKnown {
		ms = loadedMS
	}
	return max(ms, m.Received)
}

// Finding is the result of a search. Requests share it, so it never changes.
type Finding struct {
	At       time.Time
	Examined int

	Silence time.Duration // at the time of the search, so that an old finding makes no job look hung
	Hung    *fsmpb.HungJobs

	IsFailing bool
	Streak    history.Streak // before the search
}
