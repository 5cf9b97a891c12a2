package fault

import (
	"context"
	"fmt"
	"syscall"
	"time"

	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
	"github.com/fastqueue/fastqueue/systemtest/torture/proxy"
)

// snapshotTime is the metric with the time of the latest snapshot. A node then compacts its log.
const snapshotTime = "fastqueue_snapshot_last_timestamp_seconds"

// flushTimeout limits the wait for that snapshot, because other nodes soon give up on the lost
// responses.
const flushTimeout = 3 * time.Second

// forgottenResponses loses the leader's responses until the leader has written its state to disk.
// Then it kills the leader and another node. The third node retries its commands, and the others
// know the results only from their disks.
type forgottenResponses struct {
	kind
	*proxies
}

func newForgottenResponses(p *proxies) Fault {
	return forgottenResponses{kind{name: "forgotten-responses", description: "the leader's responses are lost, and two nodes are killed before the commands are retried", maxOutage: defaultMaxOutage}, p}
}

// Inject implements Fault.
func (f forgottenResponses) Inject(ctx context.Context, s *Scene) (Evidence, error) {
	leader, err := s.Cluster.WaitLeader(ctx)
	if err != nil || f.of[leader] == nil {
		return Evidence{Details: "the leader has no proxy"}, err
	}
	others := s.Cluster.Others(leader)
	dead := []*nodes.Node{leader, others[s.Random.IntN(len(others))]}
	before := f.lostBytes()
	e, err := s.inject(ctx, func() error {
		f.of[leader].Set(proxy.Lost(false))
		return nil
	})
	defer f.of[leader].Pass()
	if err != nil {
		return e, err
	}
	late := f.waitFlush(ctx, leader, e.At)
	for _, n := range dead {
		if err := n.Signal(syscall.SIGKILL); err != nil {
			return e, err
		}
	}
	for _, n := range dead {
		if err := n.Kill(); err != nil {
			return e, err
		}
	}
	killed := time.Now()
	f.of[leader].Pass()
	lost := f.lostBytes() - before
	e.Details = fmt.Sprintf("%d bytes of responses lost, then %s and %s killed", lost, dead[0].Name, dead[1].Name)
	if late != nil {
		e.Details += ": " + late.Error()
	}
	e.Effective = e.Effective && lost > 0 && late == nil
	if err := s.restart(ctx, dead...); err != nil {
		return e, err
	}
	return e, s.outageFrom(ctx, &e, f.maxOutage, killed, killed)
}

// waitFlush waits until a snapshot contains the commands of the first half second after the
// injection.
func (f forgottenResponses) waitFlush(ctx context.Context, n *nodes.Node, struck time.Time) error {
	from := float64(struck.UnixMilli())/1000 + 0.5
	return nodes.Until(ctx, flushTimeout, n.Name+" has a new snapshot", func() error {
		at, err := metric(n, snapshotTime)
		if err == nil && at < from {
			err = fmt.Errorf("no snapshot since %s", struck)
		}
		return err
	})
}
