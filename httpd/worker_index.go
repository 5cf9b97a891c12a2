package httpd

import (
	"maps"
	"slices"
	"sync"
)

// workerIndex has the subscriptions of this node by queue. The leader asks for the
// workers of each idle temporary queue, so that question must not cost a walk over all streams.
// The zero value is ready to use.
type workerIndex struct {
	mu      sync.Mutex
	byQueue map[string]map[*subscription]bool
}

func (x *workerIndex) add(u *subscription) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.byQueue == nil {
		x.byQueue = map[string]map[*subscription]bool{}
	}
	if x.byQueue[u.queue] == nil {
		x.byQueue[u.queue] = map[*subscription]bool{}
	}
	x.byQueue[u.queue][u] = true
}

func (x *workerIndex) remove(u *subscription) {
	x.mu.Lock()
	defer x.mu.Unlock()
	delete(x.byQueue[u.queue], u)
	if len(x.byQueue[u.queue]) == 0 {
		delete(x.byQueue, u.queue)
	}
}

// list returns the subscriptions to a queue, or all of them for an empty name.
func (x *workerIndex) list(queue string) (all []*subscription) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if queue != "" {
		return slices.Collect(maps.Keys(x.byQueue[queue]))
	}
	for _, subscriptions := range x.byQueue {
		all = slices.AppendSeq(all, maps.Keys(subscriptions))
	}
	return all
}
