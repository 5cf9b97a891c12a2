package cluster

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/fastqueue/fastqueue/cluster/clusterpb"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// Process is a worker process: the sum of its subscriptions on all nodes.
type Process struct {
	ID, Name       string
	Caller         string
	Nodes          []string // sorted
	Slots, Running int64    // shared slots count once
	SinceMs        int64    // start of its oldest subscription
	Queues         []ProcessQueue
	Draining       bool // The process takes no new jobs from any of its queues.
}

// ProcessQueue is what a process does for one queue. Its slots can be shared with other queues.
type ProcessQueue struct {
	Name     string `json:"name"`
	Slots    int64  `json:"slots"`
	Running  int64  `json:"running"`
	Draining bool   `json:"draining,omitzero"`
}

// ProcessList is a part of the worker processes.
type ProcessList struct {
	Processes []*Process // in the order of their IDs
	More      bool
	Missing   []MissingNode
}

// Processes asks all members for the worker processes with an ID after the given one. It counts only the queues that can
// allows to look at, and needs no leader. A page covers at most MaxWorkers subscriptions, so it can be shorter than limit.
func (n *Node) Processes(ctx context.Context, can []*fsmpb.Right, after string, limit uint32) ProcessList {
	if after != "" {
		after += "0" // follows the slash, and so all subscriptions of that process
	}
	page := n.workers.gatherWorkers(ctx, &clusterpb.ListWorkers{After: after, Limit: MaxWorkers, Can: can})
	out := ProcessList{More: page.More, Missing: page.Missing}
	for rest := page.Workers; len(rest) > 0; {
		id := processID(rest[0])
		end := slices.IndexFunc(rest, func(w *Worker) bool { return processID(w) != id })
		if len(out.Processes) == int(limit) || end < 0 && page.More && len(out.Processes) > 0 { // it may continue on the next page
			out.More = true
			break
		}
		if end < 0 {
			end = len(rest)
		}
		out.Processes, rest = append(out.Processes, processOf(rest[:end])), rest[end:]
	}
	return out
}

func processID(w *Worker) string {
	id, _, _ := strings.Cut(w.Id, "/")
	return id
}

// processOf adds up the subscriptions of one process.
func processOf(subscriptions []*Worker) *Process {
	first := subscriptions[0]
	p := &Process{ID: processID(first), Name: first.Name, SinceMs: first.SinceMs}
	byQueue := map[string][]*Worker{}
	for _, w := range subscriptions {
		byQueue[w.Queue] = append(byQueue[w.Queue], w)
		p.Caller = cmp.Or(p.Caller, w.Caller)
		p.Nodes, p.SinceMs = append(p.Nodes, w.Node), min(p.SinceMs, w.SinceMs)
	}
	slices.Sort(p.Nodes)
	p.Nodes = slices.Compact(p.Nodes)
	p.Slots, p.Running = slotsOf(subscriptions)
	p.Draining = allDrain(subscriptions)
	for _, name := range slices.Sorted(maps.Keys(byQueue)) {
		slots, running := slotsOf(byQueue[name])
		p.Queues = append(p.Queues, ProcessQueue{name, slots, running, allDrain(byQueue[name])})
	}
	return p
}

func allDrain(subscriptions []*Worker) bool {
	return !slices.ContainsFunc(subscriptions, func(w *Worker) bool { return !w.Draining })
}

// slotsOf returns how many jobs the subscriptions of a process can run together, and how many they run.
func slotsOf(subscriptions []*Worker) (slots, running int64) {
	type sum struct{ slots, running, limit int64 }
	pools := map[string]sum{}
	for _, w := range subscriptions {
		if w.Pool == "" {
			slots, running = slots+w.Slots, running+w.Running
			continue
		}
		s := pools[w.Pool]
		pools[w.Pool] = sum{s.slots + w.Slots, s.running + w.Running, max(s.limit, w.PoolSlots)}
	}
	for _, s := range pools {
		slots, running = slots+min(s.slots, s.limit), running+min(s.running, s.limit)
	}
	return slots, running
}
