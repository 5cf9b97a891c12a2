package stream

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"hash/maphash"
	"iter"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/fastqueue/fastqueue/cluster"
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/httpd/internal/wire"
)

// workerIndex has the subscriptions of this node by queue, also draining ones. The leader asks for the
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

// workerSeed makes the IDs of workers differ between nodes.
var workerSeed = maphash.MakeSeed()

// Workers yields the subscriptions to a queue at this node in the order of their IDs, beginning
// after an ID. For an empty name, it yields all, each with its process.
func (h *Hub) Workers(queue, after string) iter.Seq[*cluster.Worker] {
	idOf := func(u *subscription) string {
		if queue == "" {
			return u.id
		}
		return u.id[len(u.id)-workerDigits:]
	}
	return func(yield func(*cluster.Worker) bool) {
		rest := slices.DeleteFunc(h.workerIndex.list(queue), func(u *subscription) bool { return idOf(u) <= after })
		slices.SortFunc(rest, func(a, b *subscription) int { return strings.Compare(idOf(a), idOf(b)) })
		for _, u := range rest {
			if errcode.Has(u.checkRight(u.st.ctx, u.st.caller.ReadStale), errcode.Forbidden) { // it can lose the right while it has no credit
				continue
			}
			w := &cluster.Worker{Id: idOf(u), Name: u.worker, Slots: u.slots, SinceMs: u.since.UnixMilli(), Caller: u.st.callerName()}
			if queue == "" {
				w.Queue, w.Pool, w.PoolSlots = u.queue, u.pool, u.poolSlots
			}
			u.st.mu.Lock()
			w.Running, w.Draining = u.running(), u.draining
			u.st.mu.Unlock()
			if w.Draining { // it has no free slot
				w.Slots = w.Running
			}
			if w.Slots > 0 && !yield(w) {
				return
			}
		}
	}
}

const workerDigits = 16

// newID returns the ID of the process, a slash, and a hash of the subscription's address, which no client can choose.
func (u *subscription) newID() string {
	return fmt.Sprintf("%s/%0*x", u.processID(), workerDigits, maphash.Comparable(workerSeed, u))
}

// authorize checks that a subscriber may receive. A receive checks that too, but a subscription
// without credit makes none. This node may not know a new right yet, so only the leader rejects.
func (u *subscription) authorize(ctx context.Context) error {
	if u.checkRight(ctx, u.st.caller.ReadStale) == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, wire.RequestTime)
	defer cancel()
	return u.checkRight(ctx, u.st.caller.Read)
}

func (u *subscription) checkRight(ctx context.Context, read func(context.Context, *fsmpb.Query) (*fsmpb.QueryResult, error)) error {
	check := &fsmpb.CheckPrincipal{Right: &fsmpb.Right{Verb: fsmpb.Verb_RECEIVE, Pattern: u.queue}}
	_, err := read(ctx, &fsmpb.Query{Op: &fsmpb.Query_CheckPrincipal{CheckPrincipal: check}})
	return err
}

// processID identifies the process of a subscription, and is the same on all nodes. A process can have several sessions, so its
// name counts if it has one. The caller counts, too, so that no client can add to the process of another one.
func (u *subscription) processID() string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%d %t %s", u.st.caller.ID, u.worker == "", cmp.Or(u.worker, u.st.session)))
	return fmt.Sprintf("%x", sum[:8])
}
