package cluster

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/fastqueue/fastqueue/cluster/replica"

	"google.golang.org/protobuf/proto"

	"github.com/fastqueue/fastqueue/cluster/clusterpb"
	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/fsm/access"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/limits"
)

const (
	reconcileInterval = 250 * time.Millisecond
	// promoteLag is the largest number of missing entries with which a non-voter becomes a voter.
	promoteLag = 250
)

// admit adds a node as a non-voter and records it. It runs on the leader.
func (n *Node) admit(l *replica.Leadership, op *clusterpb.Admit) *clusterpb.Response {
	configuration := l.LockConfiguration()
	defer configuration.Unlock()
	m := op.GetMember()
	if reason := n.admissionError(n.replica.Load(), m); reason != "" {
		return failed(errRefused(reason))
	}
	if n.FSM().Keys() == nil {
		return failed(replica.NotLeader("the cluster is being created"))
	}
	if !slices.ContainsFunc(n.currentJoinKeys(), func(k *fsmpb.JoinKey) bool { return k.Id == op.JoinKey }) {
		return failed(errRefused("the join token has expired or was revoked; create one with: fastqueue cluster join-token create")) // the sender did not know it yet
	}
	if n.mayHaveOldEntries() && !n.replica.Load().ShortenLogNow(secondEntry) { // reclaimSpace may not have done so yet
		return failed(replica.NotLeader("the leader has no snapshot for a new member yet"))
	}
	if m.Standby {
		if err := n.removeFormerStandby(configuration, m); err != nil {
			return failed(err)
		}
	}
	n.updateAddress(m)
	n.config.step("admit")
	if _, member := configuration.Find(m.Id); !member { // otherwise it is a retry
		if err := configuration.AddNonvoter(m.Id); err != nil {
			return failed(err)
		}
	}
	n.config.step("admitted")
	if err := l.Record(&fsmpb.Command{Op: &fsmpb.Command_PutMember{PutMember: &fsmpb.PutMember{Member: m}}}); err != nil {
		return failed(err)
	}
	n.config.step("admission recorded")
	return &clusterpb.Response{Result: &clusterpb.Response_Admit{Admit: &clusterpb.AdmitResult{Membership: n.membership(n.replica.Load())}}}
}

// admissionError returns why a node cannot join, or "".
func (n *Node) admissionError(r *replica.Replica, m *fsmpb.Member) string {
	if n.config.TestClock {
		return "the node runs with --test-clock, so it takes no members"
	}
	if !IsNodeName(m.GetName()) || m.GetClusterAddress() == "" || nameOf(m.GetId()) != m.GetName() {
		return "the joining node did not send a valid name and its address"
	}
	if err := fsm.CheckLevel(r.FSM().Level(), m.MinLevel, m.MaxLevel, n.config.Version); err != nil {
		return err.Error()
	}
	if reason := n.roleError(r, m); reason != "" {
		return reason
	}
	members := r.Members()
	_, others := splitByName(members, m.Name)
	if len(others) >= limits.MaxMembers {
		return fmt.Sprintf("the cluster has %d members, and the limit is %d; remove one first with: fastqueue cluster remove", len(members), limits.MaxMembers)
	}
	for _, other := range members {
		if nameOf(other.ID) != m.Name || other.ID == m.Id {
			continue
		}
		if other.ID == n.directory.ID || n.poll(context.Background(), other.ID) != nil {
			return fmt.Sprintf("a member named %q is up; choose another --node-name", m.Name)
		}
	}
	return ""
}

// nodeName keeps names usable in node IDs, paths, file names and metrics.
var nodeName = regexp.MustCompile(`^[A-Za-z0-9]([A-Za-z0-9_.-]{0,61}[A-Za-z0-9])?$`)

// IsNodeName reports whether a node can have this name.
func IsNodeName(name string) bool { return nodeName.MatchString(name) }

// nameOf returns the node name in a node ID, which is the part before the incarnation.
func nameOf(id string) string {
	i := strings.LastIndexByte(id, '-')
	return id[:max(i, 0)]
}

// reconcileMembers runs while this node leads. It makes joining nodes that have caught up voters,
// removes the former incarnations of returned nodes, and records the addresses of members.
func (n *Node) reconcileMembers(ctx context.Context) {
	ticker := time.NewTicker(reconcileInterval)
	defer ticker.Stop()
	for {
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return
		}
		r := n.replica.Load()
		l := r.Leadership()
		if l == nil || n.Draining() {
			continue
		}
		members := r.Members()
		for _, m := range members {
			if !m.Voter && !n.isStandby(m) {
				n.promote(ctx, l, m.ID)
			}
		}
		n.recordMembers(l, members)
		n.raiseLevel(ctx, l)
	}
}

// promote makes a non-voter a voter when it has caught up. It first removes a former incarnation of
// the node, which would otherwise count towards the quorum.
func (n *Node) promote(ctx context.Context, l *replica.Leadership, id string) {
	applied := n.replica.Load().AppliedIndex()
	if s := n.poll(ctx, id); s == nil || s.Member.Standby || s.AppliedIndex+promoteLag < applied {
		return
	}
	c := l.LockConfiguration()
	defer c.Unlock()
	if m, ok := c.Find(id); !ok || m.Voter {
		return
	}
	asked := false
	for _, old := range c.Members {
		if old.ID == id || nameOf(old.ID) != nameOf(id) {
			continue
		}
		if !asked { // a new leader may not have asked yet
			n.pollOnce(ctx)
			asked = true
		}
		if !n.mayRemove(old.ID, c.Members) {
			return
		}
		n.log.Info("replacing the former incarnation of a node", "old", old.ID, "new", id)
		n.config.step("replace")
		if err := c.Remove(old.ID); err != nil {
			n.log.Warn("cannot remove the former incarnation yet", "id", old.ID, "error", err)
			return
		}
		n.config.step("replaced")
	}
	n.log.Info("member has caught up and becomes a voter", "id", id)
	n.config.step("promote")
	if err := c.AddVoter(id); err != nil {
		n.log.Warn("cannot make the member a voter yet", "id", id, "error", err)
		return
	}
	n.config.step("promoted")
}

// mayRemove reports whether a former incarnation is down and the remaining voters have a quorum
// without it. Members that are stopping do not count.
func (n *Node) mayRemove(id string, members []replica.Member) bool {
	if id == n.directory.ID {
		return false
	}
	if _, up := n.aliveStatus(id); up {
		return false
	}
	voters, up := 0, 0
	for _, m := range members {
		if !m.Voter || m.ID == id {
			continue
		}
		voters++
		if s, ok := n.aliveStatus(m.ID); ok && !s.Draining || m.ID == n.directory.ID {
			up++
		}
	}
	return up > voters/2
}

// recordMembers records the addresses of members and deletes those of former members.
func (n *Node) recordMembers(l *replica.Leadership, members []replica.Member) {
	recorded := map[string]*fsmpb.Member{}
	for _, m := range n.FSM().Members() {
		recorded[m.Id] = m
	}
	for _, m := range members {
		said := n.latestAddress(m.ID)
		if said != nil && !proto.Equal(said, recorded[m.ID]) {
			n.recordMember(l, m.ID, &fsmpb.Command{Op: &fsmpb.Command_PutMember{PutMember: &fsmpb.PutMember{Member: said}}})
		}
		delete(recorded, m.ID)
	}
	for id := range recorded {
		if n.replica.Load().Has(id) { // it has joined in the meantime
			continue
		}
		n.config.step("forget")
		n.recordMember(l, id, &fsmpb.Command{Op: &fsmpb.Command_RemoveMember{RemoveMember: &fsmpb.RemoveMember{Id: id}}})
	}
}

func (n *Node) recordMember(l *replica.Leadership, id string, c *fsmpb.Command) {
	if err := l.Record(c); err != nil {
		n.log.Warn("cannot record the address of a member yet", "id", id, "error", err)
		return
	}
	n.config.step("recorded")
}

func (n *Node) latestAddress(id string) *fsmpb.Member {
	if id == n.directory.ID {
		return n.self()
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.addresses[id]
}

// currentJoinKeys returns the keys of all join tokens that this node knows.
func (n *Node) currentJoinKeys() []*fsmpb.JoinKey {
	if f := n.FSM(); f != nil {
		if keys := f.Keys(); keys != nil {
			return access.ValidJoinKeys(keys, n.Now().UnixMilli())
		}
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.joinKeys
}

func (n *Node) clusterID() string {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.directory.ClusterID
}
