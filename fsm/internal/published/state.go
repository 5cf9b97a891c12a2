package published

import (
	"sync"
	"sync/atomic"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/queuestate"
)

// State has the values that the writer publishes after each commit. Any goroutine may read them.
type State struct {
	Queues       atomic.Pointer[sync.Map]      // queue name -> *Queue. A snapshot from another node replaces the map
	Applied      atomic.Uint64                 // index of the last committed entry
	Now          atomic.Int64                  // clock of the state in ms
	NextDue      atomic.Int64                  // time of the first timer in ms
	RunningTasks atomic.Pointer[[]*fsmpb.Task] // bulk operations that have not ended
	Plan         atomic.Pointer[Plan]
	Keys         atomic.Pointer[fsmpb.Keys]
	APIKeys      atomic.Pointer[sync.Map] // hash -> *fsmpb.APIKey
	Issuers      atomic.Pointer[fsmpb.IssuerList]
	Level        atomic.Uint32
	Paused       atomic.Bool

	Kept atomic.Uint64 // finished jobs of all queues

	Usage         atomic.Pointer[Usage]
	FinishedBytes atomic.Int64
	AllBytes      atomic.Int64
	SetCounters   atomic.Pointer[SetCounters]
	ExpiredSets   atomic.Int64
	StoredOutput  atomic.Uint64
	MissingOutput atomic.Uint64
	Needs         atomic.Pointer[queuestate.Needs]
}

// Queue returns what any goroutine may read of a queue. It is empty if the queue does not exist.
func (s *State) Queue(name string) *Queue {
	p, ok := s.Queues.Load().Load(name)
	if !ok {
		return &Queue{}
	}
	return p.(*Queue)
}

// Plan is what any goroutine may read of the schedules.
type Plan struct {
	Schedules []*fsmpb.Schedule
	Next      int64 // when the first one is due

	Queues        []PlannedQueue
	FirstOfQueues int64 // when their first customer schedule is due
}

// PlannedQueue is what any goroutine may read of a queue with customer schedules.
type PlannedQueue struct {
	Name    string
	FirstMS int64 // when the first one is due
	*Queue
}

// Room returns how many messages the customer schedules of a queue can send now.
func (q PlannedQueue) Room() uint64 {
	return queuestate.ProducersRoom(q.FreePlaces.Load(), q.Quota.Load())
}

// Usage is what any goroutine may read of the quotas and counts after a batch.
type Usage struct {
	Quotas   []*queuestate.Quota
	Counting bool
}

// SetCounters are the numbers of sets.
type SetCounters struct {
	Running, Ended int
	Failing        int // running sets that cannot send their message
}
