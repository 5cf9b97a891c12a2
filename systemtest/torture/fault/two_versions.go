package fault

import (
	"context"
	"slices"

	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

// twoVersions keeps a cluster in the middle of an upgrade, so that the other faults of the round
// meet both versions. Each injection changes the version of one node.
type twoVersions struct{ rollingRestart }

var _ Preparer = twoVersions{}

func newTwoVersions() Fault {
	return twoVersions{rollingRestart{kind{
		name:        "two-versions",
		description: "one node changes its version, and the cluster has both versions during the whole round",
		maxOutage:   defaultMaxOutage,
	}, true}}
}

// Prepare gives the last node the next version before it starts.
func (twoVersions) Prepare(_ context.Context, s *Scene) (func() error, error) {
	s.Cluster.Nodes[len(s.Cluster.Nodes)-1].Binary = s.NextBinary
	return nil, nil
}

// Inject implements Fault.
func (f twoVersions) Inject(ctx context.Context, s *Scene) (Evidence, error) {
	return f.restartSome(ctx, s, firstWithTwin)
}

// firstWithTwin selects the first node whose version another node has, too.
func firstWithTwin(all []*nodes.Node) []*nodes.Node {
	for i, n := range all {
		if slices.ContainsFunc(all[i+1:], func(other *nodes.Node) bool { return other.Binary == n.Binary }) {
			return all[i : i+1]
		}
	}
	return nil
}
