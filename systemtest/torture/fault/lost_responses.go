package fault

import (
	"context"
	"fmt"
	"time"

	"github.com/fastqueue/fastqueue/systemtest/torture/netns"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
	"github.com/fastqueue/fastqueue/systemtest/torture/proxy"
)

const (
	lossBurst        = 20 * time.Millisecond  // how long responses are lost
	lossPause        = 300 * time.Millisecond // lets nodes reconnect and send new requests
	minLostResponses = 5                      // makes the fault effective
	lossLimit        = 30 * time.Second       // maximum time to reach that number
)

// lostResponses repeatedly resets the connections from other nodes to the leader while it responds.
// The requests are applied, but the other nodes do not know it.
type lostResponses struct {
	kind
	w *testNetwork
}

func newLostResponses(w *testNetwork) Fault {
	return lostResponses{kind{
		name: "lost-peer-responses", description: "the leader's responses to other nodes are lost, and their connections are reset",
		needs: Needs{Root: true}, maxOutage: defaultMaxOutage,
	}, w}
}

func (f lostResponses) Prepare(_ context.Context, s *Scene) (func() error, error) {
	return f.w.prepare(s, true)
}

// Inject implements Fault.
func (f lostResponses) Inject(ctx context.Context, s *Scene) (Evidence, error) {
	lasts := s.Duration(4*time.Second, 15*time.Second)
	before := f.w.network.Total()
	defer f.w.clear()
	e, err := s.inject(ctx, func() error { return f.burst(ctx, s) })
	if err == nil {
		err = s.outage(ctx, &e, f.maxOutage)
	}
	if err == nil {
		err = repeatLoss(ctx, e.At, lasts, func() uint64 { return f.w.network.Total().Sub(before).Reset }, func() error { return f.burst(ctx, s) })
	}
	if err != nil {
		return e, err
	}
	lost := f.w.network.Total().Sub(before)
	e.Details = fmt.Sprintf("%d connections reset before their responses, %d packets dropped", lost.Reset, lost.Cut)
	e.Effective = e.Effective && lost.Reset >= minLostResponses
	return e, f.w.heal(ctx, s)
}

// repeatLoss repeats burst for the given time, and longer if too few responses were lost.
func repeatLoss(ctx context.Context, struck time.Time, lasts time.Duration, lost func() uint64, burst func() error) (err error) {
	for err == nil && ctx.Err() == nil && (time.Since(struck) < lasts || lost() < minLostResponses && time.Since(struck) < lossLimit) {
		nodes.Pause(ctx, lossPause)
		err = burst()
	}
	return err
}

// burst drops responses of the current leader.
func (f lostResponses) burst(ctx context.Context, s *Scene) error {
	leader, err := s.Cluster.WaitLeader(ctx)
	if err != nil {
		return err
	}
	f.w.network.SetAround(f.w.space(leader), netns.Rule{Cut: true, OnlyFrom: spacePeer, Reset: true}, netns.Rule{})
	nodes.Pause(ctx, lossBurst)
	f.w.clear()
	return nil
}

// cutResponses is like lostResponses, but uses proxies instead of network namespaces.
type cutResponses struct {
	kind
	*proxies
}

func newCutResponses(p *proxies) Fault {
	return cutResponses{kind{name: "cut-responses", description: "proxies drop the leader's responses to other nodes and reset their connections", maxOutage: defaultMaxOutage}, p}
}

// Inject implements Fault.
func (f cutResponses) Inject(ctx context.Context, s *Scene) (Evidence, error) {
	lasts := s.Duration(3*time.Second, 15*time.Second)
	before := f.resets()
	e, err := s.inject(ctx, func() error { return f.burst(ctx, s) })
	if err == nil {
		err = s.outage(ctx, &e, f.maxOutage)
	}
	if err == nil {
		err = repeatLoss(ctx, e.At, lasts, func() uint64 { return f.resets() - before }, func() error { return f.burst(ctx, s) })
	}
	reset := f.resets() - before
	e.Details = fmt.Sprintf("%d connections to the leader reset before their responses", reset)
	e.Effective = e.Effective && reset >= minLostResponses
	return e, err
}

// burst drops responses of the current leader. Nodes that joined later have no proxy.
func (f cutResponses) burst(ctx context.Context, s *Scene) error {
	leader, err := s.Cluster.WaitLeader(ctx)
	if err != nil || f.of[leader] == nil {
		return err
	}
	f.of[leader].Set(proxy.Lost(true))
	nodes.Pause(ctx, lossBurst)
	f.of[leader].Pass()
	return nil
}
