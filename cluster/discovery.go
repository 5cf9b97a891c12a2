package cluster

import (
	"context"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/fastqueue/fastqueue/cluster/replica"
	"github.com/fastqueue/fastqueue/cluster/transport"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// discoverPeers finds out who listens at each address of Config.Peers where no member responds.
// That can be a member with a new address, a member that joined while this node was off, or a node
// of another cluster.
func (n *Node) discoverPeers(ctx context.Context) {
	ticker := time.NewTicker(aliveTimeout)
	defer ticker.Stop()
	for len(n.config.Peers) > 0 {
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return
		}
		r, peers := n.replica.Load(), n.silentPeers()
		var all sync.WaitGroup
		for i, peer := range peers {
			all.Go(func() {
				if foreign := n.discover(ctx, r, peer); !foreign {
					peers[i] = ""
				}
			})
		}
		all.Wait()
		n.setForeignPeers(r, slices.DeleteFunc(peers, func(peer string) bool { return peer == "" }))
	}
}

// silentPeers returns the peers that are neither this node nor a member that responds.
func (n *Node) silentPeers() []string {
	known := map[string]bool{n.config.AdvertiseCluster: true}
	for _, m := range n.members() {
		if _, up := n.aliveStatus(m.Id); up {
			known[m.ClusterAddress] = true
		}
	}
	return slices.DeleteFunc(slices.Clone(n.config.Peers), func(peer string) bool { return known[peer] })
}

// discover asks one peer, and reports whether it belongs to another cluster.
func (n *Node) discover(ctx context.Context, r *replica.Replica, peer string) (foreign bool) {
	ctx, cancel := context.WithTimeout(ctx, 2*askTimeout)
	defer cancel()
	id, err := n.port.Identify(ctx, peer, slices.Collect(maps.Keys(n.currentMembers(r))))
	if err != nil {
		return false
	}
	if id != "" {
		n.foundMemberAt(id, peer)
		return false
	}
	if key, err := transport.JoinKey(n.config.JoinToken); err == nil {
		if resp, err := n.askCluster(ctx, peer, key); err == nil {
			index, _ := r.Applied()
			same := resp.ClusterId == n.clusterID()
			if same && resp.GetMembership().GetIndex() > index && n.isolated(r) {
				n.log.Info("found the current members of the cluster", "peer", peer)
				n.trust(resp.Membership)
				n.addressesChanged()
			}
			return !same && resp.ClusterId != ""
		}
	}
	// Another cluster can have another join token. But a node without a leader may have been removed.
	return r.Leader() != "" && n.port.LeadsOthers(ctx, peer)
}

// foundMemberAt records the address at which a member has proved its key, unless that member
// responds at its known address.
func (n *Node) foundMemberAt(id, address string) {
	known, _ := n.address(id)
	if _, up := n.aliveStatus(id); up || known == address || id == n.directory.ID {
		return
	}
	moved := &fsmpb.Member{Id: id, Name: nameOf(id)}
	for _, m := range n.members() {
		if m.Id == id {
			moved = proto.CloneOf(m)
		}
	}
	moved.ClusterAddress = address
	n.log.Info("a member has a new address", "id", id, "old", known, "new", address)
	n.updateAddress(moved)
}

// foreignPeers returns the peers that belong to other clusters.
func (n *Node) foreignPeers() []string {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.foreign
}

func (n *Node) setForeignPeers(r *replica.Replica, peers []string) {
	n.mu.Lock()
	changed := !slices.Equal(n.foreign, peers)
	n.foreign = peers
	n.mu.Unlock()
	switch {
	case !changed || len(peers) == 0:
	case n.isolated(r):
		n.log.Error(strayText(peers[0]))
	default:
		n.log.Error(View{ForeignPeers: peers}.PeerProblem())
	}
}

// strayText explains why a node finds no leader. After a restore, no other node misses a standby
// that was left behind.
func strayText(peer string) string {
	return "no leader is known, and the peer " + peer + " belongs to another cluster, as after a restore; " +
		"to join that cluster, stop this node, move its data away and keep it, and start the node again"
}

// PeerProblem describes View.ForeignPeers for operators.
func (v View) PeerProblem() string {
	return "Another cluster responds at " + strings.Join(v.ForeignPeers, " and at ") + " (--peers), so jobs " +
		"may run twice. Keep one cluster, and let the other nodes join it with empty data directories."
}

// isolated reports whether this node has no leader and reaches no other member except standbys,
// which may be cut off with it.
func (n *Node) isolated(r *replica.Replica) bool {
	if r.Leader() != "" {
		return false
	}
	for id := range n.currentMembers(r) {
		if s, up := n.aliveStatus(id); up && !s.GetMember().GetStandby() {
			return false
		}
	}
	return true
}
