package fault

import (
	"context"
	"fmt"
)

// silentDNS kills the leader while no name server answers. In its rounds, all nodes know each other
// by host names.
type silentDNS struct {
	kind
	w *testNetwork
}

func newSilentDNS(w *testNetwork) Fault {
	const about = "the nodes have host names, all name servers are silent, and the leader is killed"
	return silentDNS{kind{"silent-dns", about, Needs{Root: true}, defaultMaxOutage}, w}
}

// Prepare implements Preparer.
func (f silentDNS) Prepare(_ context.Context, s *Scene) (func() error, error) {
	if err := f.w.useNames(s); err != nil {
		return nil, err
	}
	return f.w.prepare(s, true)
}

// Inject implements Fault.
func (f silentDNS) Inject(ctx context.Context, s *Scene) (Evidence, error) {
	// Connections that are left from an earlier election would let the followers vote without a lookup.
	follower, err := s.follower(ctx)
	if err != nil {
		return Evidence{}, err
	}
	if err := s.restartWith(ctx, follower); err != nil {
		return Evidence{}, err
	}
	if err := awaitFullTolerance(ctx, s); err != nil {
		return Evidence{}, err
	}
	leader, err := s.Cluster.WaitLeader(ctx)
	if err != nil {
		return Evidence{}, err
	}
	names := f.w.names
	before := names.Ignored()
	defer names.SetSilent(false)
	e, err := s.inject(ctx, func() error {
		names.SetSilent(true)
		return leader.Kill()
	})
	if err != nil {
		return e, err
	}
	if err = s.outage(ctx, &e, f.maxOutage); err == nil {
		err = waitAllReady(ctx, s.Cluster.Others(leader))
	}
	ignored := names.Ignored() - before
	e.Details = fmt.Sprintf("killed %s with %d requests in flight; %d DNS queries got no answer",
		leader.Name, e.InFlight, ignored)
	e.Effective = e.Effective && ignored > 0
	if err != nil {
		return e, err
	}
	names.SetSilent(false)
	return e, s.restart(ctx, leader)
}
