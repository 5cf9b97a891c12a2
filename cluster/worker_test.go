package cluster

import (
	"fmt"
	"iter"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

func TestWorkersOfAllNodes(t *testing.T) {
	virtual(t, "wal", 3, nil, func(c *virtualCluster) {
		const each = 5_000
		for i, n := range c.nodes {
			n.serveUnsorted(func(queue string) (all []*Worker) {
				for k := each - 1; k >= 0 && queue == "jobs"; k-- {
					all = append(all, &Worker{Id: fmt.Sprintf("%05d", 3*k+i)})
				}
				return all
			})
		}
		time.Sleep(2 * pollInterval)
		n, ctx := c.nodes[0], c.t.Context()
		seen := 0
		for after, more := "", true; more; {
			page := n.Workers(ctx, "jobs", after, each)
			for _, w := range page.Workers {
				if w.Id != fmt.Sprintf("%05d", seen) || w.Node != name(seen%3) || page.Missing != nil {
					c.t.Fatalf("worker %d is %v, and %v are missing", seen, w, page.Missing)
				}
				seen, after = seen+1, w.Id
			}
			more = page.More
		}
		if seen != 3*each {
			c.t.Errorf("the pages have %d workers, want %d", seen, 3*each)
		}
		if page := n.Workers(ctx, "jobs", "", 3*each); len(page.Workers) != MaxWorkers || !page.More {
			c.t.Errorf("a list without a bound has %d workers, more: %t", len(page.Workers), page.More)
		}
		if page := n.Workers(ctx, "other", "", each); len(page.Workers) > 0 || page.More {
			c.t.Errorf("another queue has %d workers", len(page.Workers))
		}

		c.stop(1)
		c.stop(2)
		for range 2 { // before and after the node has noticed it
			page := n.Workers(ctx, "jobs", "", MaxWorkers)
			if want := []MissingNode{{"n1", NodeDown}, {"n2", NodeDown}}; len(page.Workers) != each || !slices.Equal(page.Missing, want) {
				c.t.Errorf("without a quorum: %d workers, and %v are missing", len(page.Workers), page.Missing)
			}
			time.Sleep(aliveTimeout)
		}
	})
}

func TestProcessesOfAllNodes(t *testing.T) {
	virtual(t, "wal", 3, nil, func(c *virtualCluster) {
		const processes = 4_000 // with three subscriptions each, so that the first page of subscriptions ends inside of a process
		for i, n := range c.nodes {
			n.serveUnsorted(func(string) (all []*Worker) {
				for k := range processes {
					all = append(all, &Worker{Id: fmt.Sprintf("%04d/%d", k, i), Queue: "jobs", Slots: 4, Running: 2, Pool: "p", PoolSlots: 5},
						&Worker{Id: fmt.Sprintf("%04d/x%d", k, i), Queue: "secret", Slots: 9})
				}
				return all
			})
		}
		time.Sleep(2 * pollInterval)
		can, seen := []*fsmpb.Right{{Verb: fsmpb.Verb_SEND, Pattern: "jobs"}}, 0
		for after, more := "", true; more; {
			page := c.nodes[0].Processes(c.t.Context(), can, after, processes)
			for _, p := range page.Processes {
				want := fmt.Sprintf("%04d [n0 n1 n2] 5 5 [{jobs 5 5 false}] []", seen)
				if got := fmt.Sprintf("%s %v %d %d %v %v", p.ID, p.Nodes, p.Slots, p.Running, p.Queues, page.Missing); got != want {
					c.t.Fatalf("got %s, want %s", got, want)
				}
				seen, after = seen+1, p.ID
			}
			more = page.More
		}
		if seen != processes {
			c.t.Errorf("the pages have %d processes, want %d", seen, processes)
		}
	})
}

// serveUnsorted is ServeWorkers for a function that returns the workers in any order.
func (n *Node) serveUnsorted(local func(queue string) []*Worker) {
	n.ServeWorkers(func(queue, after string) iter.Seq[*Worker] {
		all := slices.DeleteFunc(local(queue), func(w *Worker) bool { return w.Id <= after })
		slices.SortFunc(all, func(a, b *Worker) int { return strings.Compare(a.Id, b.Id) })
		return slices.Values(all)
	})
}
