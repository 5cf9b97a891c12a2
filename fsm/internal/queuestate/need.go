package queuestate

import (
	"sync"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// need is a reason why a queue is in use, mostly because the cluster itself will send to it.
type need int

const (
	NeedOfQueue       need = iota // another queue has it as its dead_letter_queue or on_dead
	NeedOfSchedule                // also of a paused one
	needOfSet                     // until the set ends
	needOfTask                    // until the task that moves messages to it ends
	needOfSources                 // a task in this queue returns messages to the queues that they came from
	NeedOfSubscriber              // a permanent queue subscribes to this topic
	needOfProducerSet             // the part of needOfSet with Set.of_producer
	NeedOfMember                  // a queue is a member of this limiter
	NeedKinds
)

// Needs counts the needs by the name of the queue, which may not exist. The counts are not stored, because load finds them
// again. The goroutine of the state writes them, and views read them.
type Needs struct {
	mu     sync.Mutex
	Counts map[string][NeedKinds]int32
	Quotas *Quotas
}

// NewNeeds returns counts of 0.
func NewNeeds() *Needs { return &Needs{Counts: map[string][NeedKinds]int32{}} }

// Add changes a count. An empty name means no queue.
func (all *Needs) Add(queue string, kind need, n int32) {
	if queue == "" {
		return
	}
	all.Quotas.CountObjects(queue, kind, n)
	all.mu.Lock()
	defer all.mu.Unlock()
	counts := all.Counts[queue]
	if counts[kind] += n; counts == [NeedKinds]int32{} {
		delete(all.Counts, queue)
	} else {
		all.Counts[queue] = counts
	}
}

// Move gives a need to another queue. If both are the same, views must not see the count change.
func (all *Needs) Move(from, to string, kind need) {
	if from != to {
		all.Add(to, kind, 1)
		all.Add(from, kind, -1)
	}
}

// AddSet counts a set, unless it has ended.
func (all *Needs) AddSet(t *fsmpb.Set, n int32) {
	if t.EndedMs == 0 {
		all.Add(t.Queue, needOfSet, n)
		if t.OfProducer {
			all.Add(t.Queue, needOfProducerSet, n)
		}
	}
}

// AddTask counts a task that moves messages, unless it has ended.
func (all *Needs) AddTask(t *fsmpb.Task, n int32) {
	switch r := t.Create.GetReturn(); {
	case r == nil || TaskEnded(t):
	case r.Queue != "":
		all.Add(r.Queue, needOfTask, n)
	case !r.Dead:
		all.Add(t.Create.Queue, needOfSources, n)
	}
}

// Of returns what needs a queue, or nil.
func (all *Needs) Of(q *fsmpb.Queue) *fsmpb.QueueNeeds {
	all.mu.Lock()
	defer all.mu.Unlock()
	c := all.Counts[q.Name]
	c[needOfSources] = all.Counts[q.Settings.GetDeadLetterQueue()][needOfSources]
	if c == [NeedKinds]int32{} {
		return nil
	}
	return &fsmpb.QueueNeeds{
		Queues: uint32(c[NeedOfQueue]), Schedules: uint32(c[NeedOfSchedule]),
		Sets: uint32(c[needOfSet]), Tasks: uint32(c[needOfTask] + c[needOfSources]), Subscribers: uint32(c[NeedOfSubscriber]),
		Members: uint32(c[NeedOfMember]),
	}
}
