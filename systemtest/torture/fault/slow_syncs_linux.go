package fault

import (
	"context"
	"fmt"
	"time"

	"github.com/fastqueue/fastqueue/systemtest/torture/faultfs"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

const (
	slowSync = 200 * time.Millisecond
	// minSlowTime lets a follower fall behind, although the sends are fast from the start.
	minSlowTime = 10 * time.Second
)

// slowSyncs makes the syncs of one node slow. Sends must become fast while the disk is still slow.
type slowSyncs struct {
	diskFault
	leader bool
}

// Inject implements Fault.
func (f slowSyncs) Inject(ctx context.Context, s *Scene) (Evidence, error) {
	choose := s.follower
	if f.leader {
		choose = s.leaderWithoutBackoff
	}
	n, err := choose(ctx)
	if err != nil {
		return Evidence{}, err
	}
	return s.withLatencyProbe(ctx, func(probe *latencyProbe) (Evidence, error) {
		return f.slowDown(ctx, s, n, probe)
	})
}

func (f slowSyncs) slowDown(
	ctx context.Context, s *Scene, n *nodes.Node, probe *latencyProbe,
) (Evidence, error) {
	leader, err := s.Cluster.WaitLeader(ctx)
	if err != nil {
		return Evidence{}, err
	}
	delay := probe.diskDelay(slowSync)
	var injected *faultfs.Injected
	e, err := s.inject(ctx, func() error {
		injected = f.of[n].Inject(faultfs.Fault{Op: faultfs.Sync, Delay: delay})
		return nil
	})
	if err != nil {
		return e, err
	}
	defer injected.Lift()
	if err := s.outage(ctx, &e, f.maxOutage); err != nil {
		return e, err
	}
	nodes.Pause(ctx, time.Until(e.At.Add(minSlowTime-probeWindow)))
	measure := func() (time.Duration, error) { return probe.measure(ctx), ctx.Err() }
	err = awaitRecovery(&e, probe.usual, measure, func() time.Duration {
		injected.Lift()
		return probe.measureSettled(ctx)
	})
	injected.Lift()
	e.Details = fmt.Sprintf("%d syncs of %s took another %s; %s",
		injected.Hits(), n.Name, delay, e.Details)
	hadRole := (n == leader) == f.leader
	e.Effective = e.Effective && hadRole && injected.Hits() > 0
	if err != nil {
		return e, err
	}
	return e, n.WaitReady(ctx)
}
