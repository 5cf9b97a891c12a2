package query

import (
	"sync"
	"time"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/history"
	"github.com/fastqueue/fastqueue/fsm/internal/published"
	"github.com/fastqueue/fastqueue/fsm/store"
)

// Reader answers all reads of the committed state. Any goroutine may use it.
type Reader struct {
	store       *store.Store
	published   *published.State
	history     *history.History
	subscribers func(topic string) []*fsmpb.Subscriber
	fatal       func(error)

	views  sync.RWMutex // each open View holds a read lock
	closed bool         // protected by views

	peeks, searches, outputs readTurns // searches and output have their own turns, so that they block no other query
}

// Sources are all that a reader can see of a state machine.
type Sources struct {
	Store       *store.Store
	Published   *published.State
	History     *history.History
	Subscribers func(topic string) []*fsmpb.Subscriber // as of the last batch
	Fatal       func(error)                            // ends the process after a damaged record. It does not return
}

// NewReader returns the reader of a state machine.
func NewReader(from Sources) *Reader {
	return &Reader{store: from.Store, published: from.Published, history: from.History, subscribers: from.Subscribers, fatal: from.Fatal}
}

// CloseReader waits for the open views of a reader, and then flushes and closes its store. Later views are empty.
// It is no method, because only the owner of the store may call it.
func CloseReader(rd *Reader) error {
	rd.views.Lock()
	defer rd.views.Unlock()
	rd.closed = true
	return rd.store.Close()
}

// Keys returns the secrets that all members share, or nil before the first command was applied.
// Callers share them and must not change them.
func (rd *Reader) Keys() *fsmpb.Keys { return rd.published.Keys.Load() }

// Applied returns the index of the last entry that is applied and committed to the store.
func (rd *Reader) Applied() uint64 { return rd.published.Applied.Load() }

// Now returns the clock of the state in milliseconds. It is the latest time of all applied entries.
func (rd *Reader) Now() int64 { return rd.published.Now.Load() }

// NextDue returns the time in milliseconds at which the next lease, delay or other timer expires.
// The leader then proposes a tick. If the time is not after Now, the next entry has more timers to handle.
func (rd *Reader) NextDue() int64 { return rd.published.NextDue.Load() }

// ReadyMessages returns how many messages of a queue can be received after the last batch. It returns
// false if the queue does not exist, or is a topic or a limiter.
func (rd *Reader) ReadyMessages(queue string) (int64, bool) {
	n, ok := rd.published.Queues.Load().Load(queue)
	if !ok || n.(*published.Queue).NoJobs.Load() {
		return 0, false
	}
	return n.(*published.Queue).Ready.Load(), true
}

// HasQueue reports whether a queue or a topic exists after the last batch.
func (rd *Reader) HasQueue(name string) bool {
	_, ok := rd.published.Queues.Load().Load(name)
	return ok
}

// DeliversAtOnce reports whether a new message of a queue can usually be received by the next command.
func (rd *Reader) DeliversAtOnce(queue string) bool {
	return rd.published.Queue(queue).Direct.Load() && !rd.Paused()
}

// HasRoom reports whether no message or producer waits for a delete in a queue: it is not FIFO, limited or nearly full.
func (rd *Reader) HasRoom(queue string) bool { return rd.published.Queue(queue).Room.Load() }

// WaitTime returns how long a receive without its own wait time waits for a message.
func (rd *Reader) WaitTime(queue string) time.Duration {
	return time.Duration(rd.published.Queue(queue).Wait.Load()) * time.Second
}

// MaxAttempts returns max_attempts of a queue. 0 means no limit.
func (rd *Reader) MaxAttempts(queue string) uint32 { return rd.published.Queue(queue).Attempts.Load() }

// VisibilityTimeout returns the length of the leases of a receive without its own timeout.
func (rd *Reader) VisibilityTimeout(queue string) time.Duration {
	return time.Duration(rd.published.Queue(queue).Lease.Load()) * time.Second
}

// History returns the samples of all queues that this node has taken.
func (rd *Reader) History() *history.History { return rd.history }

// Paused reports whether the whole cluster is paused.
func (rd *Reader) Paused() bool { return rd.published.Paused.Load() }

// Level returns the level of the cluster.
func (rd *Reader) Level() uint32 { return rd.published.Level.Load() }

// FinishedJobs returns the number of finished jobs in all queues.
func (rd *Reader) FinishedJobs() uint64 { return rd.published.Kept.Load() }

// OutputBytes returns how much output this node has stored since its start, and how much it has counted as missing instead.
func (rd *Reader) OutputBytes() (stored, missing uint64) {
	return rd.published.StoredOutput.Load(), rd.published.MissingOutput.Load()
}

// HasLeases reports whether a queue has leased messages after the last batch.
func (rd *Reader) HasLeases(queue string) bool { return rd.published.Queue(queue).Leases.Load() }

// BusyQueues returns the queues that have leased messages or can deliver one, in no order.
func (rd *Reader) BusyQueues() (names []string) {
	for name, value := range rd.published.Queues.Load().Range {
		if q := value.(*published.Queue); q.Leases.Load() || q.Ready.Load() > 0 {
			names = append(names, name.(string))
		}
	}
	return names
}
