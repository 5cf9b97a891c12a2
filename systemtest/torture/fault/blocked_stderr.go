package fault

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

const (
	// lostContactLine is what Raft's main loop logs about a follower that is down.
	lostContactLine = "failed to contact"
	// lostContactTime is several leases of the leader, after the first of which it logs that line.
	lostContactTime = 1500 * time.Millisecond
)

// blockedStderr lets nobody read the leader's standard error while a follower restarts, which gives
// the leader a reason to log. Writes must go on, and the lines must arrive afterwards.
type blockedStderr struct{ kind }

func newBlockedStderr() Fault {
	return blockedStderr{kind{
		name: "blocked-stderr", maxOutage: defaultMaxOutage,
		description: "the leader's standard error is a full pipe, and a follower restarts",
	}}
}

// Inject implements Fault.
func (f blockedStderr) Inject(ctx context.Context, s *Scene) (Evidence, error) {
	n, err := s.follower(ctx)
	if err != nil {
		return Evidence{}, err
	}
	if err := n.Kill(); err != nil {
		return Evidence{}, err
	}
	collector, err := n.StartWithCollector()
	if err != nil {
		return Evidence{}, err
	}
	e, err := f.block(ctx, s, n, collector)
	// Other faults expect a node's lines in its log file without a delay.
	if err = errors.Join(err, n.Kill(), collector.Close()); err != nil {
		return e, err
	}
	return e, s.restart(ctx, n)
}

func (f blockedStderr) block(
	ctx context.Context, s *Scene, n *nodes.Node, collector *nodes.Collector,
) (Evidence, error) {
	if err := n.WaitReady(ctx); err != nil {
		return Evidence{}, err
	}
	if err := s.lead(ctx, n); err != nil {
		return Evidence{}, err
	}
	follower := s.Cluster.Others(n)[0]
	e, err := s.inject(ctx, func() error {
		return errors.Join(collector.Block(ctx), follower.Kill())
	})
	if err != nil {
		return e, err
	}
	e.Details = fmt.Sprintf("blocked the log of %s, and restarted %s", n.Name, follower.Name)
	logged := len(n.Process().Output())
	writesGoOn := func() error {
		now := time.Now()
		return s.outageFrom(ctx, &e, f.maxOutage, now, now)
	}
	nodes.Pause(ctx, lostContactTime)
	if err := writesGoOn(); err != nil {
		return e, err
	}
	if err := s.restart(ctx, follower); err != nil {
		return e, err
	}
	if err := writesGoOn(); err != nil {
		return e, err
	}
	wasBlocked := len(n.Process().Output()) == logged
	collector.Unblock()
	var held string
	err = nodes.Until(ctx, 5*time.Second, "the held lines arrive", func() error {
		if held = n.Process().Output()[logged:]; !strings.Contains(held, lostContactLine) {
			return fmt.Errorf("no line has %q", lostContactLine)
		}
		return nil
	})
	e.Effective = e.Effective && wasBlocked && err == nil
	e.Details += fmt.Sprintf("; %d lines had waited", strings.Count(held, "\n"))
	return e, nil
}
