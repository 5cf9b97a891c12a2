package cluster

import (
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/fastqueue/fastqueue/cluster/replica"
)

// memberListTimeout is how long a list waits for a member that was alive a moment ago.
const memberListTimeout = 2 * time.Second

// askMembers asks members concurrently for their parts of a list. ask returns nil if a member does not respond.
func askMembers[T any](ctx context.Context, members []replica.Member,
	ask func(ctx context.Context, id string) *T,
) (parts []*T, missing []MissingNode) {
	ctx, cancel := context.WithTimeout(ctx, memberListTimeout)
	defer cancel()
	parts = make([]*T, len(members))
	var asking sync.WaitGroup
	for i, m := range members {
		asking.Go(func() { parts[i] = ask(ctx, m.ID) })
	}
	asking.Wait()
	for i, m := range members {
		if parts[i] == nil {
			missing = append(missing, MissingNode{Name: nameOf(m.ID), Reason: NodeDown})
		}
	}
	slices.SortFunc(missing, func(a, b MissingNode) int { return strings.Compare(a.Name, b.Name) })
	return parts, missing
}
