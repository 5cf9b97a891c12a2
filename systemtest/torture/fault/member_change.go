package fault

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/fastqueue/fastqueue/client/admin"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

// killInChange kills the leader while it promotes a node, and the next one while it removes that
// node. Each stays dead until another node leads, because its return would end a deadlock.
type killInChange struct{ kind }

func newKillInChange() Fault {
	const description = "a leader is killed in a promotion that a follower misses, and the next one in a removal"
	return killInChange{kind{name: "kill-in-change", description: description, maxOutage: defaultMaxOutage}}
}

// Inject implements Fault.
func (f killInChange) Inject(ctx context.Context, s *Scene) (Evidence, error) {
	c := s.Cluster
	leader, err := c.WaitLeader(ctx)
	if err != nil {
		return Evidence{}, err
	}
	behind := c.Others(leader)[s.Random.IntN(len(c.Nodes)-1)]
	n, err := s.addNode()
	if err != nil {
		return Evidence{}, err
	}
	n.Command = []string{"join", leader.Peer}
	e, err := s.inject(ctx, behind.Pause)
	if err != nil {
		return e, err
	}
	err = n.Start()
	if err == nil {
		err = n.Process().WaitOutput(ctx, "joined")
	}
	if err := errors.Join(err, leader.Kill(), behind.Resume()); err != nil {
		return e, err
	}
	if err := f.replaceLeader(ctx, s, &e, leader); err != nil {
		return e, fmt.Errorf("after the promotion of %s: %w", n.Name, err)
	}
	second, err := f.killInRemoval(ctx, s, n)
	if err != nil {
		return e, err
	}
	if err := f.replaceLeader(ctx, s, &e, second); err != nil {
		return e, fmt.Errorf("after the removal of %s: %w", n.Name, err)
	}
	e.Details = fmt.Sprintf("%s died in the promotion of %s, which %s missed, and %s in its removal",
		leader.Name, n.Name, behind.Name, second.Name)
	return e, s.dropNode(ctx, n)
}

// killInRemoval asks the leader to remove a node, and kills that leader a moment later.
func (f killInChange) killInRemoval(ctx context.Context, s *Scene, n *nodes.Node) (*nodes.Node, error) {
	if err := s.Cluster.WaitVoters(ctx, len(s.Cluster.Nodes)); err != nil {
		return nil, err
	}
	leader := s.Cluster.Others(n)[s.Random.IntN(len(s.Cluster.Nodes)-1)]
	if err := s.lead(ctx, leader); err != nil {
		return nil, err
	}
	asking, cancel := context.WithTimeout(ctx, time.Duration(1+s.Random.IntN(40))*time.Millisecond)
	defer cancel()
	_ = admin.New(leader.API()).RemoveMember(asking, n.Name) // dropNode completes the removal
	return leader, leader.Kill()
}

// replaceLeader waits until the other nodes confirm a write, and only then restarts a dead leader.
func (f killInChange) replaceLeader(ctx context.Context, s *Scene, e *Evidence, dead *nodes.Node) error {
	killed := time.Now()
	if err := s.outageFrom(ctx, e, f.maxOutage, killed, killed); err != nil {
		return err
	}
	return s.restart(ctx, dead)
}
