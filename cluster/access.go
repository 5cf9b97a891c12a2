package cluster

import (
	"errors"
	"maps"

	"github.com/fastqueue/fastqueue/cluster/clusterpb"
	"github.com/fastqueue/fastqueue/cluster/replica"
	"github.com/fastqueue/fastqueue/cluster/transport"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// authorize decides who may use the cluster port. A removed node learns it from the leader, because other members may not know
// a new node yet.
func (n *Node) authorize(id string) error {
	r := n.replica.Load()
	switch {
	case n.currentMembers(r)[id]:
		return nil
	case r.Leadership() != nil:
		return transport.ErrRemoved
	}
	return errors.New("this node does not know " + id + " as a member")
}

// currentMembers returns the IDs in this node's Raft configuration, and in newer ones that these members report. Otherwise a
// node that was away would reject a new leader. While a node catches up, it also trusts the members that it got with its join
// token.
func (n *Node) currentMembers(r *replica.Replica) map[string]bool {
	current := map[string]bool{}
	index, members := r.Applied()
	if index <= r.LastIndex() { // otherwise a snapshot is being installed, and Raft does not have its configuration yet
		members = r.Members()
	}
	for _, m := range members {
		current[m.ID] = true
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if index < n.admitted {
		for id := range n.addresses {
			current[id] = true
		}
	}
	reported := map[string]bool{}
	for id, s := range n.statuses {
		if m := s.GetMembership(); current[id] && m.GetIndex() > index {
			for _, other := range m.Members {
				reported[other.Id] = true
			}
		}
	}
	maps.Copy(current, reported)
	return current
}

// forgetFormerMembers closes the connections of nodes that have left the cluster, and deletes what is known about them.
func (n *Node) forgetFormerMembers(r *replica.Replica) {
	current := n.currentMembers(r)
	gone := func(id string) bool { return !current[id] }
	n.port.Forget(gone)
	n.links.forget(gone)
	n.mu.Lock()
	defer n.mu.Unlock()
	known := len(n.addresses)
	maps.DeleteFunc(n.addresses, func(id string, _ *fsmpb.Member) bool { return gone(id) })
	maps.DeleteFunc(n.statuses, func(id string, _ memberStatus) bool { return gone(id) })
	if len(n.addresses) != known {
		n.addressesChanged()
	}
}

// membership returns the applied Raft configuration with the addresses that this node knows.
func (n *Node) membership(r *replica.Replica) *clusterpb.Membership {
	index, members := r.Applied()
	m := &clusterpb.Membership{Index: index}
	for _, member := range members {
		if latest := n.latestAddress(member.ID); latest != nil {
			m.Members = append(m.Members, latest)
		}
	}
	return m
}

// trust makes a node accept the members that it got with its join token, until it has their configuration itself.
func (n *Node) trust(m *clusterpb.Membership) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.admitted, n.addresses = m.GetIndex(), map[string]*fsmpb.Member{}
	for _, member := range m.GetMembers() {
		if member.Id != n.directory.ID {
			n.addresses[member.Id] = member
		}
	}
}
