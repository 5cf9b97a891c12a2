package cluster

import (
	"context"
	"iter"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/fastqueue/fastqueue/cluster/clusterpb"
	"github.com/fastqueue/fastqueue/cluster/replica"
	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// MaxWorkers limits one list of workers, which then has a few MB.
const MaxWorkers = 10_000

// NodeDown is the reason why a list lacks a node: it does not respond.
const NodeDown = "down"

// Worker is a subscription on a stream. Only its node knows it, and the log has nothing of it.
type Worker = clusterpb.Worker

// WorkerList is a part of the workers of a queue.
type WorkerList struct {
	Workers []*Worker // in the order of their IDs
	More    bool
	Missing []MissingNode
}

// MissingNode is a member whose workers or callers a list lacks.
type MissingNode struct {
	Name   string `json:"name"`
	Reason string `json:"reason"`
}

// workerLister lists the workers of this node, and asks the other members for theirs.
type workerLister struct {
	id, name  func() string // of this node
	replica   func() *replica.Replica
	state     func() *fsm.FSM // nil: there is none yet
	isStandby func(replica.Member) bool
	call      func(ctx context.Context, id string, req *clusterpb.Request) *clusterpb.Response

	local atomic.Pointer[WorkerSource]
}

// WorkerSource yields the workers of a queue at this node, or all of them for an empty name. They
// come in the order of their IDs, beginning after an ID.
type WorkerSource func(queue, after string) iter.Seq[*Worker]

// ServeWorkers sets the source of this node's workers.
func (n *Node) ServeWorkers(local WorkerSource) { n.workers.local.Store(&local) }

// Workers asks all members for the workers of a queue with an ID after the given one. It needs no leader, and checks no right.
func (n *Node) Workers(ctx context.Context, queue, after string, limit uint32) WorkerList {
	return n.workers.gatherWorkers(ctx, &clusterpb.ListWorkers{Queue: queue, After: after, Limit: limit})
}

// hasWorkers implements replica.Config.HasWorkers.
func (l *workerLister) hasWorkers(ctx context.Context, queue string) (found, complete bool) {
	list := l.gatherWorkers(ctx, &clusterpb.ListWorkers{Queue: queue, Limit: 1})
	return len(list.Workers) > 0, len(list.Missing) == 0
}

func (l *workerLister) gatherWorkers(ctx context.Context, query *clusterpb.ListWorkers) WorkerList {
	ask := func(ctx context.Context, id string) *clusterpb.ListWorkersResult {
		return l.call(ctx, id, &clusterpb.Request{Op: &clusterpb.Request_ListWorkers{ListWorkers: query}}).GetListWorkers()
	}
	all := l.ownWorkers(query)
	results, missing := askMembers(ctx, l.otherMembers(), ask)
	for _, result := range results {
		all.Workers, all.More = append(all.Workers, result.GetWorkers()...), all.More || result.GetMore()
	}
	page := pageOfWorkers(all.Workers, query)
	return WorkerList{Workers: page.Workers, More: page.More || all.More, Missing: missing}
}

// otherMembers returns the other members that serve clients.
func (l *workerLister) otherMembers() []replica.Member {
	r := l.replica()
	if r == nil {
		return nil
	}
	return slices.DeleteFunc(r.Members(), func(m replica.Member) bool { return l.isStandby(m) || m.ID == l.id() })
}

func (l *workerLister) ownWorkers(query *clusterpb.ListWorkers) *clusterpb.ListWorkersResult {
	var all []*Worker
	if local := l.local.Load(); local != nil {
		for w := range (*local)(query.GetQueue(), query.GetAfter()) {
			if query.GetQueue() != "" || l.mayLook(query.Can, w.Queue) {
				all = append(all, w)
			}
			if len(all) > int(min(query.GetLimit(), MaxWorkers)) {
				break
			}
		}
	}
	page, name := pageOfWorkers(all, query), l.name()
	for _, w := range page.Workers {
		w.Node = name
	}
	return page
}

func (l *workerLister) mayLook(can []*fsmpb.Right, queue string) bool {
	f := l.state()
	return f != nil && f.MayLook(can, queue)
}

// pageOfWorkers returns the workers that a query selects, in the order of their IDs. It changes all.
func pageOfWorkers(all []*Worker, query *clusterpb.ListWorkers) *clusterpb.ListWorkersResult {
	all = slices.DeleteFunc(all, func(w *Worker) bool { return w.GetId() <= query.GetAfter() })
	slices.SortFunc(all, func(a, b *Worker) int { return strings.Compare(a.Id, b.Id) })
	limit := min(int(min(query.GetLimit(), MaxWorkers)), len(all))
	return &clusterpb.ListWorkersResult{Workers: all[:limit], More: limit < len(all)}
}
