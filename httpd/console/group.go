package console

import (
	"cmp"
	"maps"
	"slices"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// groups returns up to queryItems groups, those with the most ready messages first.
func (q *queue) groups() ([]*fsmpb.GroupInfo, error) {
	found, err := q.page.read(&fsmpb.Query{Op: &fsmpb.Query_ListGroups{ListGroups: &fsmpb.ListGroups{Queue: q.Name, Limit: queryItems}}})
	all := found.GetGroups().GetGroups()
	slices.SortFunc(all, func(a, b *fsmpb.GroupInfo) int {
		return cmp.Or(cmp.Compare(b.Ready, a.Ready), cmp.Compare(a.Name, b.Name))
	})
	return all, err
}

func groups(p *page) (any, error) {
	if err := p.openQueue(); err != nil {
		return nil, err
	}
	all, err := p.Queue.groups()
	var ready, leased uint64
	for _, g := range all {
		ready, leased = ready+g.Ready, leased+g.Leased
	}
	isSample := len(all) == queryItems
	if isSample {
		ready, leased = p.Queue.Ready, p.Queue.Leased
	}
	data := map[string]any{"Ready": ready, "Leased": leased, "IsSample": isSample}
	if len(all) > 0 && all[0].Name != "" && ready > 0 && !isSample {
		data["Largest"] = all[0]
	}
	data["Table"] = paged(p, "from", slices.DeleteFunc(all, func(g *fsmpb.GroupInfo) bool { return !p.matches(g.Name) }))
	return data, err
}

// worker is the holder of some leases.
type worker struct {
	Name      string
	Leases    int
	HeardMs   int64 // its last receive or renewal
	ExpiresMs int64 // its first lease
	IsSilent  bool  // for more than three quarters of a lease
}

func workers(p *page) (any, error) {
	if err := p.openQueue(); err != nil {
		return nil, err
	}
	leased, more, err := p.Queue.peek(&fsmpb.MessageFilter{State: fsmpb.MessageState_LEASED.Enum()}, nil, queryItems)
	byName := map[string]*worker{}
	for _, m := range leased {
		w := cmp.Or(byName[m.Worker], &worker{Name: m.Worker, ExpiresMs: m.UntilMs})
		w.Leases, w.HeardMs = w.Leases+1, max(w.HeardMs, m.SinceMs, m.RenewedMs)
		w.IsSilent = p.Since(w.HeardMs) > 3*p.Until(w.ExpiresMs)
		byName[m.Worker] = w
	}
	all := slices.SortedFunc(maps.Values(byName), func(a, b *worker) int { return cmp.Or(cmp.Compare(a.HeardMs, b.HeardMs), cmp.Compare(a.Name, b.Name)) })
	rows := slices.DeleteFunc(all, func(w *worker) bool { return !p.matches(w.Name) })
	return map[string]any{"Table": paged(p, "from", rows), "Workers": len(byName), "Leases": len(leased), "IsSample": more != nil}, err
}
