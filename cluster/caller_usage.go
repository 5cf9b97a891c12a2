package cluster

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/fastqueue/fastqueue/cluster/clusterpb"
)

// CallerUsage is what a user, an API key or a subject has asked for in the last minute.
type CallerUsage = clusterpb.CallerUsage

// CallerList has the callers of all members that responded.
type CallerList struct {
	Callers []*CallerUsage // the busiest first
	Missing []MissingNode
}

// maxCallersOfMember limits the response of one member.
const maxCallersOfMember = 1_000

// SortCallers puts the busiest callers first. A request, an open poll and 1,000 received bytes
// weigh the same, so ten sends of 1 MB come before 5,000 small ones.
func SortCallers(all []*CallerUsage) {
	load := func(c *CallerUsage) int64 { return 1_000*(c.Requests+c.OpenPolls) + c.ReceivedBytes }
	slices.SortFunc(all, func(a, b *CallerUsage) int {
		return cmp.Or(cmp.Compare(load(b), load(a)), cmp.Compare(a.Id, b.Id))
	})
}

// ServeCallers sets the function that returns a new list of this node's callers, the busiest first.
func (n *Node) ServeCallers(local func() []*CallerUsage) { n.localCallers.Store(&local) }

func (n *Node) ownCallers() *clusterpb.ListCallersResult {
	var all []*CallerUsage
	if local := n.localCallers.Load(); local != nil {
		all = (*local)()
	}
	return &clusterpb.ListCallersResult{Callers: all[:min(len(all), maxCallersOfMember)]}
}

// Callers adds up the callers of all members. It needs no leader, and checks no right.
func (n *Node) Callers(ctx context.Context) CallerList {
	ask := func(ctx context.Context, id string) *clusterpb.ListCallersResult {
		op := &clusterpb.Request_ListCallers{ListCallers: &clusterpb.ListCallers{}}
		return n.callIfAlive(ctx, id, &clusterpb.Request{Op: op}).GetListCallers()
	}
	results, missing := askMembers(ctx, n.workers.otherMembers(), ask)
	byID := map[uint64]*CallerUsage{}
	for _, result := range append(results, n.ownCallers()) {
		for _, c := range result.GetCallers() {
			if other := byID[c.Id]; other != nil {
				addUsage(other, c)
			} else {
				byID[c.Id] = c
			}
		}
	}
	all := slices.Collect(maps.Values(byID))
	SortCallers(all)
	return CallerList{all, missing}
}

func addUsage(sum, more *CallerUsage) {
	if more.IsApiKey { // a member that lags does not know a new key
		sum.Name, sum.IsApiKey = more.Name, true
	}
	sum.Requests += more.Requests
	sum.ReceivedBytes += more.ReceivedBytes
	sum.Rejections += more.Rejections
	sum.OpenPolls += more.OpenPolls
}
