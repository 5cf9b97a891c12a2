package fault

import (
	"context"
	"fmt"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/admin"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

// transfers repeatedly transfers leadership.
type transfers struct{ kind }

func newTransfers() Fault {
	return transfers{kind{name: "transfers", description: "leadership is transferred again and again", maxOutage: defaultMaxOutage}}
}

// Inject implements Fault. The outage is the longest one of all transfers.
func (f transfers) Inject(ctx context.Context, s *Scene) (Evidence, error) {
	times := 4 + s.Random.IntN(8)
	if s.Short {
		times = 4
	}
	e, err := s.inject(ctx, func() error { return nil })
	if err != nil {
		return e, err
	}
	moved := 0
	for range times {
		before, err := s.Cluster.WaitLeader(ctx)
		if err != nil {
			return e, err
		}
		began := time.Now()
		if _, err := admin.New(before.API()).TransferLeadership(ctx, ""); err != nil && client.OutcomeOf(err) != client.Unknown {
			s.Logf("transfer from %s: %v", before.Name, err)
		}
		after, err := s.Cluster.WaitLeader(ctx)
		if err != nil {
			return e, err
		}
		if after != before {
			moved++
		}
		if err := s.outageFrom(ctx, &e, f.maxOutage, began, time.Now()); err != nil {
			return e, err
		}
	}
	e.Details = fmt.Sprintf("%d of %d leadership transfers succeeded with %d requests in flight", moved, times, e.InFlight)
	e.Effective = e.Effective && moved > times/2
	return e, nil
}

// lead transfers leadership to a node and retries until it succeeds.
func (s *Scene) lead(ctx context.Context, n *nodes.Node) error {
	return nodes.Until(ctx, nodes.Timeout, n.Name+" is the leader", func() error {
		leader, err := s.Cluster.WaitLeader(ctx)
		if err != nil || leader == n {
			return err
		}
		asking, cancel := context.WithTimeout(ctx, 10*time.Second)
		defer cancel()
		if _, err := admin.New(leader.API()).TransferLeadership(asking, n.Name); err != nil {
			return err
		}
		return fmt.Errorf("%s was the leader", leader.Name)
	})
}
