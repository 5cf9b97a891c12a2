package cluster

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/fastqueue/fastqueue/cluster/clusterpb"
	"github.com/fastqueue/fastqueue/cluster/replica"
	"github.com/fastqueue/fastqueue/cluster/transport"
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

const (
	askTimeout   = 3 * time.Second
	admitTimeout = 8 * time.Second
	peersPause   = 500 * time.Millisecond
)

// Join makes this node a member of the cluster of one of the targets (cluster addresses) and starts
// it. It returns when the node is a non-voter. WaitVoter waits until it votes.
func (n *Node) Join(ctx context.Context, targets []string, token string) error {
	if n.config.TestClock {
		return errors.New("a node with --test-clock cannot join a cluster: leave the flag out")
	}
	key, err := transport.JoinKey(token)
	if err != nil {
		return err
	}
	refusals := errors.New("no target is given")
	for i, target := range targets {
		admitted, err := n.askToJoin(ctx, target, key)
		if err != nil {
			if i > 0 {
				err = fmt.Errorf("%w; %w", refusals, err)
			}
			refusals = err
			continue
		}
		n.learnLevel(admitted.Level)
		n.trust(admitted.Membership)
		n.saveAddresses() // before node.json: otherwise a restarted node could find no member
		if err := n.becomeMember(admitted.ClusterId); err != nil {
			return err
		}
		return n.Start()
	}
	return refusals
}

func (n *Node) askToJoin(ctx context.Context, target string, key *fsmpb.JoinKey) (*clusterpb.JoinResponse, error) {
	ctx, cancel := context.WithTimeout(ctx, admitTimeout+askTimeout)
	defer cancel()
	resp, err := n.port.Join(ctx, target, key.Key, &clusterpb.JoinRequest{Member: n.self()})
	if err == nil && resp.ClusterId == "" {
		err = errors.New("the member there belongs to no cluster yet; start one with \"fastqueue serve\" first")
	}
	return resp, err
}

// CheckCluster fails if a target belongs to another cluster than this node. It ignores targets that
// do not respond.
func (n *Node) CheckCluster(ctx context.Context, targets []string, token string) error {
	key, err := transport.JoinKey(token)
	if err != nil {
		return err
	}
	for _, target := range targets {
		resp, err := n.askCluster(ctx, target, key)
		if id := resp.GetClusterId(); err == nil && id != "" && id != n.clusterID() {
			return fmt.Errorf("%s belongs to cluster %s, but %s is a member of another cluster: choose an empty --data-dir", n.config.DataDir, n.clusterID(), target)
		}
	}
	return nil
}

// askCluster returns the cluster of another node and its members, without joining it.
func (n *Node) askCluster(ctx context.Context, target string, key *fsmpb.JoinKey) (*clusterpb.JoinResponse, error) {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	return n.port.Join(ctx, target, key.Key, &clusterpb.JoinRequest{})
}

// JoinOrBootstrap starts a node with an empty directory that knows the addresses of all nodes. If a
// peer belongs to a cluster, the node joins it. If no peer does, the node whose address sorts first
// bootstraps a cluster. Otherwise it waits, so that a node that lost its disk never creates a
// second cluster. A standby only joins.
func (n *Node) JoinOrBootstrap(ctx context.Context, token string, founding func() (BootstrapOptions, error)) error {
	key, err := transport.JoinKey(token)
	if err != nil {
		return err
	}
	if n.config.Standby {
		return n.joinAsStandby(ctx, token)
	}
	if !slices.Contains(n.config.Peers, n.config.AdvertiseCluster) {
		return fmt.Errorf("--peers must name this node too, as others reach it: %s is not among %s. "+
			"If this node is to be a standby, add --standby instead", n.config.AdvertiseCluster, strings.Join(n.config.Peers, ","))
	}
	n.mu.Lock()
	n.joinKeys = []*fsmpb.JoinKey{key}
	n.mu.Unlock()
	for {
		member, refusals := n.askPeers(ctx, key)
		switch {
		case member != "":
			err := n.Join(ctx, []string{member}, token)
			if err == nil {
				return nil
			}
			n.setStartupReason("cannot join yet: " + err.Error())
		case len(refusals) > 0:
			n.setStartupReason("waiting for responses of all peers: " + strings.Join(refusals, "; "))
		case slices.Min(n.config.Peers) == n.config.AdvertiseCluster:
			f, err := founding()
			if err != nil {
				return err
			}
			return n.Bootstrap(f)
		default:
			n.setStartupReason("waiting for " + slices.Min(n.config.Peers) + " to bootstrap the cluster")
		}
		select {
		case <-time.After(peersPause):
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// askPeers returns a peer that belongs to a cluster, and the errors of the other peers.
func (n *Node) askPeers(ctx context.Context, key *fsmpb.JoinKey) (member string, refusals []string) {
	for _, peer := range n.config.Peers {
		if peer == n.config.AdvertiseCluster {
			continue
		}
		resp, err := n.askCluster(ctx, peer, key)
		switch {
		case err != nil:
			refusals = append(refusals, err.Error())
		case resp.ClusterId != "":
			member = peer
		}
	}
	return member, refusals
}

// WaitVoter returns when this node is a voter or a standby, and has caught up.
func (n *Node) WaitVoter(ctx context.Context) error {
	ticker := time.NewTicker(50 * time.Millisecond)
	defer ticker.Stop()
	for {
		if r := n.replica.Load(); r != nil && n.hasRole(r) && r.FSM().Keys() != nil {
			return nil
		}
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// hasRole reports whether this node has become a voter, or a standby that has caught up once since its start.
func (n *Node) hasRole(r *replica.Replica) bool {
	if n.config.Standby {
		return n.caughtUp.Load()
	}
	return slices.Contains(r.Voters(), n.directory.ID)
}

// admitRemote responds to a node that has proved that it knows a join token.
func (n *Node) admitRemote(ctx context.Context, remote net.Addr, key *fsmpb.JoinKey, req *clusterpb.JoinRequest) *clusterpb.JoinResponse {
	id := n.clusterID()
	r := n.replica.Load()
	if req.Member == nil {
		resp := &clusterpb.JoinResponse{ClusterId: id, Level: n.Level()}
		if r != nil {
			resp.Membership = n.membership(r)
		}
		return resp
	}
	if r == nil {
		return &clusterpb.JoinResponse{Refusal: "this node has not joined a cluster yet: " + n.startupReason()}
	}
	if reason := n.loopbackMismatch(remote, req.Member); reason != "" {
		return &clusterpb.JoinResponse{Refusal: reason}
	}
	ctx, cancel := context.WithTimeout(ctx, admitTimeout)
	defer cancel()
	for {
		resp, err := n.request(ctx, &clusterpb.Request{Op: &clusterpb.Request_Admit{
			Admit: &clusterpb.Admit{Member: req.Member, JoinKey: key.Id},
		}})
		if err == nil {
			return &clusterpb.JoinResponse{ClusterId: id, Membership: resp.GetAdmit().GetMembership(), Level: n.Level()}
		}
		if err.Code == codeRefused || !n.pause(ctx) {
			return &clusterpb.JoinResponse{Refusal: refusal(n.explain(err))}
		}
	}
}

// refusal returns what the operator of a joining node reads.
func refusal(err *errcode.Error) string {
	if err.Cause != nil {
		return err.Cause.Error()
	}
	return err.Error()
}

// loopbackMismatch returns an error text if the nodes could not reach each other.
func (n *Node) loopbackMismatch(remote net.Addr, joiner *fsmpb.Member) string {
	own := isLoopback(n.config.AdvertiseCluster)
	if own && !isLoopback(remote.String()) {
		return "this member advertises " + n.config.AdvertiseCluster + ", which other machines can't reach: restart it with --cluster-addr and --advertise-cluster set to an address of its network"
	}
	if !own && isLoopback(joiner.GetClusterAddress()) {
		return "the joining node advertises " + joiner.GetClusterAddress() + ", which this member can't reach: set its --cluster-addr and --advertise-cluster to an address of its network"
	}
	return ""
}

func isLoopback(address string) bool {
	host, _, err := net.SplitHostPort(address)
	if err != nil {
		return false
	}
	ip := net.ParseIP(host)
	return host == "localhost" || ip != nil && ip.IsLoopback()
}

// NewJoinToken returns a new join token, and the key that the cluster stores instead of it.
func NewJoinToken() (token string, key *fsmpb.JoinKey, err error) {
	token = transport.NewJoinToken()
	key, err = transport.JoinKey(token)
	return token, key, err
}
