package main

import (
	"fmt"
	"math/rand/v2"
)

// queueShare has the queues of one client.
type queueShare struct {
	queues []string // all queues of the shape
	served []string // the queues of this client's workers
	skew   skew     // nil if all queues get equally many messages
}

func newQueueShare(queues []string, number, clients int) queueShare {
	return queueShare{queues: queues, served: shareOf(queues, number, clients)}
}

// queue returns the queue for the next send.
func (q queueShare) queue() string {
	if q.skew != nil {
		return q.queues[q.skew.pick(rand.Float64())]
	}
	return q.queues[rand.N(len(q.queues))]
}

// shareOf returns the queues that one of several clients works on. Each client gets at least one
// queue, and each queue at least one client.
func shareOf(queues []string, number, clients int) (share []string) {
	for i := number % len(queues); i < len(queues); i += clients {
		share = append(share, queues[i])
	}
	return share
}

// queueNames returns the names for the queues of a shape. Deleting a queue takes time, so each generation has new names.
func queueNames(generation int, s shape) []string {
	names := make([]string, max(1, s.queues))
	for i := range names {
		names[i] = fmt.Sprintf("jobs%d-%d", generation, i)
	}
	return names
}
