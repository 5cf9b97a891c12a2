package fault

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

// frozenMove freezes both followers, as on one hanging host, and regains a quorum with a snapshot of one of them at a
// new address. When the leader dies, only that moved node has the latest writes. Its predecessor wakes up first, and
// must exit before the other follower wakes up, because the two would have a quorum without those writes.
type frozenMove struct{ kind }

func newFrozenMove() Fault {
	const about = "both followers freeze, one moves to a new address, and they wake up in turn after the leader is killed"
	return frozenMove{kind{name: "move-frozen", description: about, maxOutage: defaultMaxOutage}}
}

// Inject implements Fault. The outage is the longest one of all steps.
func (f frozenMove) Inject(ctx context.Context, s *Scene) (e Evidence, err error) {
	leader, err := s.Cluster.WaitLeader(ctx)
	if err != nil {
		return e, err
	}
	followers, first := s.Cluster.Others(leader), s.Random.IntN(2)
	if len(followers) != 2 {
		return e, fmt.Errorf("%s needs three nodes", f.name)
	}
	old, absent := followers[first], followers[1-first]
	elsewhere, err := s.prepareCopies([]*nodes.Node{old})
	if err != nil {
		return e, err
	}
	defer func() { err = errors.Join(err, elsewhere.Close()) }()
	moved := elsewhere.Nodes[0]

	if e, err = s.inject(ctx, func() error { return errors.Join(old.Pause(), absent.Pause()) }); err != nil {
		return e, err
	}
	if err := moveNode(ctx, s, &e, old, moved); err != nil {
		return e, err
	}
	nodes.Pause(ctx, s.Duration(100*time.Millisecond, 3*time.Second))
	if err := leader.Kill(); err != nil {
		return e, err
	}
	if err := wakePredecessor(ctx, s, old); err != nil {
		return e, err
	}
	if err := absent.Resume(); err != nil {
		return e, err
	}
	woken := time.Now()
	if err := s.outageFrom(ctx, &e, f.maxOutage, woken, woken); err != nil {
		return e, fmt.Errorf("with the moved %s beside %s: %w", old.Name, absent.Name, err)
	}
	if err := s.restart(ctx, leader); err != nil {
		return e, err
	}

	// The clients and the other faults know the node at its first address.
	if err := errors.Join(moved.Kill(), old.Wipe()); err != nil {
		return e, err
	}
	if err := moveNode(ctx, s, &e, moved, old); err != nil {
		return e, err
	}
	e.Details = fmt.Sprintf("%s moved while %s was frozen, ended its predecessor, and moved back", old.Name, absent.Name)
	return e, errors.Join(old.WaitReady(ctx), os.RemoveAll(elsewhere.Dir))
}

// moveNode starts a node with a copy of another one's data directory, and waits for a confirmed write.
func moveNode(ctx context.Context, s *Scene, e *Evidence, from, to *nodes.Node) error {
	if err := copyVolume(ctx, from, to.DataDir); err != nil {
		return err
	}
	return resumeWith(ctx, s, e, to)
}

// resumeWith starts a node, and waits for a confirmed write.
func resumeWith(ctx context.Context, s *Scene, e *Evidence, n *nodes.Node) error {
	started := time.Now()
	if err := n.Start(); err != nil {
		return err
	}
	return s.outageFrom(ctx, e, defaultMaxOutage, started, time.Now())
}

// wakePredecessor continues the frozen process of a node that has moved, and waits until it has exited as a copy.
func wakePredecessor(ctx context.Context, s *Scene, old *nodes.Node) error {
	p := old.Process()
	s.Expect(p)
	if err := old.Resume(); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, defaultMaxOutage)
	defer cancel()
	code, err := p.Wait(ctx)
	if err != nil {
		return fmt.Errorf("the predecessor of %w", err)
	}
	if code <= 0 || !strings.Contains(p.Output(), "the node has moved") {
		return fmt.Errorf("the predecessor of %s has failed otherwise (%s):\n%s", old.Name, p.Result(), p.LastOutput())
	}
	return nil
}
