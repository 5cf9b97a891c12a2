package fault

import (
	"context"
	"fmt"
	"slices"

	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

// smallLogFlags compact the log as often as possible and make segments small. --snapshot-bytes
// keeps its default, because it limits the log that the leader keeps for a lagging node.
func smallLogFlags() []string {
	return []string{"--snapshot-entries=50", "--trailing-logs=5", "--segment-bytes=4KiB"}
}

// smallLogs restarts all nodes with very small logs. Then it kills one of them until it needs a
// snapshot, and kills it again while it recovers.
type smallLogs struct{ kind }

func newSmallLogs() Fault {
	return smallLogs{kind{
		name: "small-logs", description: "logs are very small, and a killed node is killed again while it receives a snapshot", maxOutage: defaultMaxOutage,
	}}
}

// Inject implements Fault.
func (f smallLogs) Inject(ctx context.Context, s *Scene) (e Evidence, err error) {
	for i, n := range slices.Clone(s.Cluster.Nodes) {
		before := n.Flags
		n.Flags = append(slices.Clone(before), smallLogFlags()...) // the last of two equal flags applies
		defer func() { n.Flags = before }()                        // applies at the next start
		if i > 0 {
			err = n.Kill()
		} else if e, err = s.inject(ctx, n.Kill); err == nil {
			err = s.outage(ctx, &e, f.maxOutage)
		}
		if err == nil {
			err = s.restart(ctx, n)
		}
		if err != nil {
			return e, err
		}
	}
	n, err := s.follower(ctx)
	if err != nil {
		return e, err
	}
	return e, f.rejoin(ctx, s, n, &e)
}

// rejoin kills a node and restarts it when it needs a snapshot.
func (f smallLogs) rejoin(ctx context.Context, s *Scene, n *nodes.Node, e *Evidence) error {
	before, err := countInstalls(n)
	if err != nil {
		return err
	}
	if err := n.Kill(); err != nil {
		return err
	}
	if err := s.waitCompacted(ctx, n); err != nil {
		return err
	}
	if err := s.startAndKill(ctx, n); err != nil {
		return err
	}
	if err := s.restart(ctx, n); err != nil {
		return err
	}
	after := before
	err = nodes.Until(ctx, nodes.Timeout, n.Name+" receives a snapshot", func() error {
		if after, err = countInstalls(n); err == nil && after == before {
			err = fmt.Errorf("%s received only log entries", n.Name)
		}
		return err
	})
	e.Effective = e.Effective && err == nil
	e.Details = fmt.Sprintf("with small logs, %s was killed twice and received %d snapshots", n.Name, after-before)
	return nil
}
