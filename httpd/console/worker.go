package console

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/fastqueue/fastqueue/cluster"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// worker is the sum of the subscriptions and leases with one name.
type worker struct {
	Name string

	Nodes          []string // empty: it is not connected
	Callers        []string
	Slots, Running int64
	SinceMs        int64 // its oldest subscription
	Draining       bool  // in all of its subscriptions

	Leases    int
	HeardMs   int64 // its last receive or renewal
	ExpiresMs int64 // its first lease
	IsSilent  bool  // for more than three quarters of a lease
}

// rank puts workers first whose leases are about to expire.
func (w *worker) rank() int {
	if w.IsSilent {
		return 0
	}
	return 1
}

func workers(p *page) (any, error) {
	if err := p.openQueue(); err != nil { // it checks the right
		return nil, err
	}
	byName, isSample, err := p.leaseHolders()
	connected := p.Node.Workers(p.ctx, p.Queue.Name, "", cluster.MaxWorkers)
	var total worker
	for _, c := range connected.Workers {
		w := cmp.Or(byName[c.Name], &worker{Name: c.Name})
		w.Draining = c.Draining && (w.Draining || len(w.Nodes) == 0)
		w.Slots, w.Running, w.SinceMs = w.Slots+c.Slots, w.Running+c.Running, min(cmp.Or(w.SinceMs, c.SinceMs), c.SinceMs)
		if i, found := slices.BinarySearch(w.Nodes, c.Node); !found {
			w.Nodes = slices.Insert(w.Nodes, i, c.Node)
		}
		if c.Caller != "" && !slices.Contains(w.Callers, c.Caller) {
			w.Callers = append(w.Callers, c.Caller)
		}
		total.Slots, total.Running = total.Slots+c.Slots, total.Running+c.Running
		byName[c.Name] = w
	}
	all := slices.SortedFunc(maps.Values(byName), func(a, b *worker) int { return cmp.Or(a.rank()-b.rank(), cmp.Compare(a.Name, b.Name)) })
	others := 0
	for _, w := range all {
		if len(w.Nodes) == 0 {
			others, total.Leases = others+1, total.Leases+w.Leases
		}
	}
	rows := slices.DeleteFunc(all, func(w *worker) bool { return !p.matches(w.Name + " " + strings.Join(w.Nodes, " ")) })
	return map[string]any{"Table": paged(p, "from", rows), "Connected": connected, "Total": total, "Others": others, "IsSample": isSample}, err
}

// leaseHolders returns the workers of the first leases, if the user may see messages.
func (p *page) leaseHolders() (byName map[string]*worker, isSample bool, err error) {
	byName = map[string]*worker{}
	if p.Lacks("receive", p.Queue.Name) != "" {
		return byName, false, nil
	}
	leased, more, err := p.Queue.peek(&fsmpb.MessageFilter{State: fsmpb.MessageState_LEASED.Enum()}, nil, queryItems)
	for _, m := range leased {
		w := cmp.Or(byName[m.Worker], &worker{Name: m.Worker, ExpiresMs: m.UntilMs})
		w.Leases, w.HeardMs = w.Leases+1, max(w.HeardMs, m.SinceMs, m.RenewedMs)
		w.IsSilent = p.Since(w.HeardMs) > 3*p.Until(w.ExpiresMs)
		byName[m.Worker] = w
	}
	return byName, more != nil, err
}
