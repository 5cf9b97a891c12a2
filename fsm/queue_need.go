package fsm

import (
	"sync"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// need is a reason why a queue is in use, mostly because the cluster itself will send to it.
type need int

const (
	needOfQueue       need = iota // another queue has it as its dead_letter_queue or on_dead
	needOfSchedule                // also of a paused one
	needOfSet                     // until the set ends
	needOfTask                    // until the task that moves messages to it ends
	needOfSources                 // a task in this queue returns messages to the queues that they came from
	needOfSubscriber              // a permanent queue subscribes to this topic
	needOfProducerSet             // the part of needOfSet with Set.of_producer
	needOfMember                  // a queue is a member of this limiter
	needKinds
)

// queueNeeds counts the needs by the name of the queue, which may not exist. The counts are not stored, because load finds them
// again. The goroutine of the state writes them, and views read them.
type queueNeeds struct {
	mu     sync.Mutex
	counts map[string][needKinds]int32
	quotas *quotas
}

// newQueueNeeds returns counts of 0.
func newQueueNeeds() *queueNeeds { return &queueNeeds{counts: map[string][needKinds]int32{}} }

// add changes a count. An empty name means no queue.
func (all *queueNeeds) add(queue string, kind need, n int32) {
	if queue == "" {
		return
	}
	all.quotas.countObjects(queue, kind, n)
	all.mu.Lock()
	defer all.mu.Unlock()
	counts := all.counts[queue]
	if counts[kind] += n; counts == [needKinds]int32{} {
		delete(all.counts, queue)
	} else {
		all.counts[queue] = counts
	}
}

// move gives a need to another queue. If both are the same, views must not see the count change.
func (all *queueNeeds) move(from, to string, kind need) {
	if from != to {
		all.add(to, kind, 1)
		all.add(from, kind, -1)
	}
}

// addSet counts a set, unless it has ended.
func (all *queueNeeds) addSet(t *fsmpb.Set, n int32) {
	if t.EndedMs == 0 {
		all.add(t.Queue, needOfSet, n)
		if t.OfProducer {
			all.add(t.Queue, needOfProducerSet, n)
		}
	}
}

// addTask counts a task that moves messages, unless it has ended.
func (all *queueNeeds) addTask(t *fsmpb.Task, n int32) {
	switch r := t.Create.GetReturn(); {
	case r == nil || ended(t):
	case r.Queue != "":
		all.add(r.Queue, needOfTask, n)
	case !r.Dead:
		all.add(t.Create.Queue, needOfSources, n)
	}
}

// of returns what needs a queue, or nil.
func (all *queueNeeds) of(q *fsmpb.Queue) *fsmpb.QueueNeeds {
	all.mu.Lock()
	defer all.mu.Unlock()
	c := all.counts[q.Name]
	c[needOfSources] = all.counts[q.Settings.GetDeadLetterQueue()][needOfSources]
	if c == [needKinds]int32{} {
		return nil
	}
	return &fsmpb.QueueNeeds{
		Queues: uint32(c[needOfQueue]), Schedules: uint32(c[needOfSchedule]),
		Sets: uint32(c[needOfSet]), Tasks: uint32(c[needOfTask] + c[needOfSources]), Subscribers: uint32(c[needOfSubscriber]),
		Members: uint32(c[needOfMember]),
	}
}
