package httpd

import (
	"context"
	"fmt"
	"hash/maphash"
	"slices"
	"time"

	"github.com/fastqueue/fastqueue/cluster"
	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// workerView is the JSON of a connected worker.
type workerView struct {
	ID      string    `json:"id"`
	Name    string    `json:"name"`
	Node    string    `json:"node"`
	Slots   int64     `json:"slots"`
	Running int64     `json:"running"`
	Since   timestamp `json:"since"`
}

// workerList is the response to GET /v1/queues/{name}/workers.
type workerList struct {
	Workers []workerView          `json:"workers"`
	Missing []cluster.MissingNode `json:"missing_nodes"`
}

func (s *Server) listWorkers(ctx context.Context, r *request) (any, error) {
	if err := checkQueueInPath(r); err != nil {
		return nil, err
	}
	p, at, read, err := s.list(r)
	if err != nil {
		return nil, err
	}
	// The query checks the right.
	if _, err := read(ctx, &fsmpb.Query{Op: &fsmpb.Query_GetQueue{GetQueue: &fsmpb.GetQueue{Name: r.queue}}}); err != nil {
		return nil, err
	}
	var out workerList
	workers, next, err := collect(ctx, at, func(ctx context.Context, after string, limit uint32) ([]*cluster.Worker, bool, error) {
		page := s.node.Workers(ctx, r.queue, after, limit)
		out.Missing = addMissing(out.Missing, page.Missing)
		return page.Workers, page.More, nil
	}, (*cluster.Worker).GetId)
	if err != nil {
		return nil, err
	}
	for _, w := range workers {
		out.Workers = append(out.Workers, workerView{w.Id, w.Name, w.Node, w.Slots, w.Running, timestampOf(w.SinceMs)})
	}
	return pageOf(r, p, out, next), nil
}

// addMissing adds the nodes that a page lacks to those of the earlier pages.
func addMissing(all, more []cluster.MissingNode) []cluster.MissingNode {
	for _, node := range more {
		if !slices.Contains(all, node) {
			all = append(all, node)
		}
	}
	return all
}

// workerSeed makes the IDs of workers differ between nodes.
var workerSeed = maphash.MakeSeed()

// workers returns the subscriptions to a queue at this node. For an empty name, it returns all, each with its process.
func (s *Server) workers(queue string) (all []*cluster.Worker) {
	for _, u := range s.workerIndex.list(queue) {
		if fsm.HasCode(u.checkRight(u.st.ctx, u.st.caller.ReadStale), fsm.CodeForbidden) { // it can lose the right while it has no credit
			continue
		}
		w := &cluster.Worker{
			Id:   fmt.Sprintf("%016x", maphash.Comparable(workerSeed, u)), // of its address, which no client can choose
			Name: u.worker, Slots: u.slots, SinceMs: u.since.UnixMilli(),
		}
		u.st.mu.Lock()
		w.Running = u.running()
		if queue == "" {
			w.Id, w.Queue, w.Pool, w.PoolSlots = u.processID()+"/"+w.Id, u.queue, u.pool, u.poolSlots
		}
		u.st.mu.Unlock()
		all = append(all, w)
	}
	return all
}

// authorize checks that a subscriber may receive. A receive checks that too, but a subscription
// without credit makes none. This node may not know a new right yet, so only the leader rejects.
func (u *subscription) authorize(ctx context.Context) error {
	if u.checkRight(ctx, u.st.caller.ReadStale) == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, requestTime)
	defer cancel()
	return u.checkRight(ctx, u.st.caller.Read)
}

func (u *subscription) checkRight(ctx context.Context, read func(context.Context, *fsmpb.Query) (*fsmpb.QueryResult, error)) error {
	check := &fsmpb.CheckPrincipal{Right: &fsmpb.Right{Verb: fsmpb.Verb_RECEIVE, Pattern: u.queue}}
	_, err := read(ctx, &fsmpb.Query{Op: &fsmpb.Query_CheckPrincipal{CheckPrincipal: check}})
	return err
}

// heldLife is how long the jobs of a heartbeat count. A worker that still has jobs sends the next one after a second.
const heldLife = 2 * time.Second

// heldJobs counts the jobs that the latest heartbeats have named for a queue.
type heldJobs struct {
	count int64
	at    time.Time
}

// running returns the slots in use. The credit shows them, unless other queues can use it up. Hold the mutex of the stream.
func (u *subscription) running() int64 {
	used := min(max(0, u.slots-(u.credit-u.pushed)), u.slots)
	switch held := u.st.held[u.queue]; {
	case u.pool == "":
		return used
	case time.Since(held.at) < heldLife:
		return min(used, held.count)
	}
	return 0
}

// noteHeld records the jobs of a heartbeat if the queue shares slots. Several heartbeats of one frame add up.
func (st *stream) noteHeld(queue string, jobs int, frameTime time.Time) {
	st.mu.Lock()
	defer st.mu.Unlock()
	held, shares := st.held[queue]
	if !shares {
		return
	}
	if !held.at.Equal(frameTime) {
		held = heldJobs{at: frameTime}
	}
	held.count += int64(jobs)
	st.held[queue] = held
}

// watchHeld begins or ends the counting for a queue, after a subscription with shared slots has begun or ended. Hold the mutex.
func (st *stream) watchHeld(queue string) {
	for _, u := range st.subscriptions {
		if u.queue == queue && u.pool != "" {
			if st.held == nil {
				st.held = map[string]heldJobs{}
			}
			st.held[queue] = heldJobs{}
			return
		}
	}
	delete(st.held, queue)
}
