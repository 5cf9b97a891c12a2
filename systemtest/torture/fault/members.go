package fault

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/fastqueue/fastqueue/client/admin"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

// replaceMember removes a node. A new node with the same name joins and is killed while it joins.
type replaceMember struct{ kind }

func newReplaceMember() Fault {
	return replaceMember{kind{name: "replace-member", description: "a node is removed, and a new node with its name is killed while it joins", maxOutage: defaultMaxOutage}}
}

// Inject implements Fault.
func (f replaceMember) Inject(ctx context.Context, s *Scene) (Evidence, error) {
	n, err := s.follower(ctx)
	if err != nil {
		return Evidence{}, err
	}
	e, err := s.inject(ctx, func() error { return s.remove(ctx, n) })
	if err != nil {
		return e, err
	}
	if err := s.outage(ctx, &e, f.maxOutage); err != nil {
		return e, err
	}
	if err := n.Kill(); err != nil {
		return e, err
	}
	if err := n.Wipe(); err != nil {
		return e, err
	}
	n.Command = s.Cluster.JoinCommand(n)
	if err := s.startAndKill(ctx, n); err != nil {
		return e, err
	}
	if err := s.startJoined(ctx, n); err != nil {
		return e, err
	}
	e.Details = fmt.Sprintf("%s was removed with %d requests in flight, and a new node replaced it", n.Name, e.InFlight)
	return e, s.Cluster.WaitVoters(ctx, len(s.Cluster.Nodes))
}

// remove removes a member and retries until it is gone.
func (s *Scene) remove(ctx context.Context, n *nodes.Node) error {
	return nodes.Until(ctx, nodes.Timeout, n.Name+" is not a member", func() error {
		leader, view, err := s.leader(ctx)
		if err != nil {
			return err
		}
		for _, m := range view.Members {
			if m.Name == n.Name {
				asking, cancel := context.WithTimeout(ctx, 10*time.Second)
				defer cancel()
				if err := admin.New(leader.API()).RemoveMember(asking, n.Name); err != nil {
					return err
				}
				return fmt.Errorf("%s is still a member", n.Name)
			}
		}
		return nil
	})
}

// startAndKill starts a node and kills it within a second, possibly before it has joined.
func (s *Scene) startAndKill(ctx context.Context, n *nodes.Node) error {
	if err := n.Start(); err != nil {
		return err
	}
	nodes.Pause(ctx, time.Duration(s.Random.IntN(1_000))*time.Millisecond)
	return n.Kill()
}

// startJoined starts a node with its join command and waits until it is ready.
func (s *Scene) startJoined(ctx context.Context, n *nodes.Node) error {
	if err := n.Start(); err != nil {
		return err
	}
	if err := n.Process().WaitOutput(ctx, "joined"); err != nil {
		return err
	}
	return n.WaitReady(ctx)
}

// addMember adds a node, kills the leader and removes the new node.
type addMember struct{ kind }

func newAddMember() Fault {
	return addMember{kind{name: "add-member", description: "a node joins, the leader is killed, and the new node is removed", maxOutage: defaultMaxOutage}}
}

// Inject implements Fault.
func (f addMember) Inject(ctx context.Context, s *Scene) (Evidence, error) {
	c := s.Cluster
	n, err := s.addNode()
	if err != nil {
		return Evidence{}, err
	}
	if err := s.startAndKill(ctx, n); err != nil {
		return Evidence{}, err
	}
	if err := s.startJoined(ctx, n); err != nil {
		return Evidence{}, err
	}
	if err := c.WaitVoters(ctx, len(c.Nodes)); err != nil {
		return Evidence{}, err
	}
	e, err := s.killLeader(ctx, f.maxOutage)
	if err != nil {
		return e, err
	}
	e.Details = fmt.Sprintf("%s joined, %s, and %s was removed", n.Name, e.Details, n.Name)
	return e, s.dropNode(ctx, n)
}

// addNode prepares another node, which joins when it starts.
func (s *Scene) addNode() (*nodes.Node, error) {
	c := s.Cluster
	isProxy := func(flag string) bool { return strings.HasPrefix(flag, advertiseProxy) }
	n, err := c.Add(slices.DeleteFunc(slices.Clone(c.Nodes[0].Flags), isProxy)...)
	if err != nil {
		return nil, err
	}
	n.Command = c.JoinCommand(n)
	return n, c.ConnectTo(n)
}

// dropNode removes a node of addNode from the cluster, and stops it.
func (s *Scene) dropNode(ctx context.Context, n *nodes.Node) error {
	if err := s.remove(ctx, n); err != nil {
		return err
	}
	if err := n.Kill(); err != nil {
		return err
	}
	s.Cluster.Drop(n)
	return s.Cluster.WaitVoters(ctx, len(s.Cluster.Nodes))
}
