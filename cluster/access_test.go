package cluster

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/fastqueue/fastqueue/cluster/clusterpb"
	"github.com/fastqueue/fastqueue/cluster/transport"
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// intrude connects to the services raft and rpc of a target with the key from a data directory. It returns their errors.
func (c *testCluster) intrude(d directory, target *Node) (onRaft, onRPC error) {
	c.t.Helper()
	port, err := transport.Listen("127.0.0.1:0", transport.Options{
		ID: d.ID, Key: d.privateKey(), Addresses: func(string) (string, bool) { return target.ClusterAddr().String(), true },
	})
	if err != nil {
		c.t.Fatal(err)
	}
	defer func() {
		if err := port.Close(); err != nil {
			c.t.Error(err)
		}
	}()
	port.SetCluster(target.clusterID())
	conn, onRaft := port.RaftLayer().Dial(raft.ServerAddress(target.ID()), time.Second)
	if onRaft == nil {
		_ = conn.Close()
	}
	_, onRPC = port.Call(c.t.Context(), target.ID(), &clusterpb.Request{Op: &clusterpb.Request_Status{Status: &clusterpb.Status{}}})
	return onRaft, onRPC
}

func TestOnlyMembersUseTheClusterPort(t *testing.T) {
	t.Parallel()
	c := newTestCluster(t, "bolt", 3, nil)
	leader := c.leader()
	removed := (leader + 1) % 3
	disk := c.nodes[removed].directory
	impostor := newDirectory(disk.Name, "bolt") // has another key
	impostor.ID = disk.ID
	c.stop(removed)
	if onRaft, onRPC := c.intrude(disk, c.nodes[leader].Node); onRaft != nil || onRPC != nil {
		t.Fatalf("a member: %v, %v", onRaft, onRPC)
	}
	rejected := func(who string, d directory) {
		t.Helper()
		for i, n := range c.nodes {
			if i == removed {
				continue
			}
			if onRaft, onRPC := c.intrude(d, n.Node); onRaft == nil || onRPC == nil {
				t.Errorf("%s at %s: %v, %v", who, name(i), onRaft, onRPC)
			}
		}
	}
	rejected("a node of another cluster", newDirectory("n0", "bolt"))
	rejected("another key with the ID of a member", impostor)
	ctx, cancel := context.WithTimeout(context.Background(), testDeadline)
	defer cancel()
	if err := c.nodes[leader].RemoveMember(ctx, name(removed)); err != nil {
		t.Fatal(err)
	}
	other := c.nodes[(leader+2)%3]
	eventually(t, "the follower to know", func() bool { return !other.replica.Load().Has(disk.ID) })
	rejected("a removed node", disk)
	if onRaft, _ := c.intrude(disk, c.nodes[leader].Node); !errors.Is(onRaft, transport.ErrRemoved) {
		t.Errorf("the leader says %v", onRaft)
	}
}

// After rotate-keys, the disk of a removed node has no secret that still works: its own key, the join token and the keys that sign
// the tokens of users.
func TestStolenDiskIsUselessAfterRotation(t *testing.T) {
	t.Parallel()
	c := newTestCluster(t, "bolt", 3, nil)
	leader := c.leader()
	removed, other := (leader+1)%3, c.nodes[(leader+2)%3]
	disk, stolen := c.nodes[removed].directory, c.nodes[removed].FSM().Keys()
	c.stop(removed)
	ctx, cancel := context.WithTimeout(context.Background(), testDeadline)
	defer cancel()
	if err := c.nodes[leader].RemoveMember(ctx, name(removed)); err != nil {
		t.Fatal(err)
	}
	_, key, err := NewJoinToken()
	if err != nil {
		t.Fatal(err)
	}
	c.propose(leader, &fsmpb.Command{Op: &fsmpb.Command_RotateKeys{RotateKeys: &fsmpb.RotateKeys{SigningKey: NewSigningKey(), JoinKey: key}}})
	eventually(t, "the other node to have the new keys", func() bool {
		keys := other.FSM().Keys().SigningKeys
		return len(keys) == 1 && keys[0].Id != stolen.SigningKeys[0].Id
	})
	if onRaft, onRPC := c.intrude(disk, other.Node); onRaft == nil || onRPC == nil {
		t.Errorf("the key of the node still works: %v, %v", onRaft, onRPC)
	}
	n := New(c.config(removed))
	if _, err := n.Open(); err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := n.Close(); err != nil {
			t.Error(err)
		}
	}()
	for _, peer := range []int{leader, (leader + 2) % 3} {
		if _, err := n.askCluster(ctx, address(peer), stolen.JoinKeys[0]); !errors.Is(err, transport.ErrWrongToken) {
			t.Errorf("%s accepts the old join token: %v", name(peer), err)
		}
		if _, err := n.askCluster(ctx, address(peer), key); err != nil {
			t.Errorf("%s does not accept the new join token: %v", name(peer), err)
		}
	}
	// A node that has not caught up yet still accepts the old secrets. The leader and the log do not.
	admit := &clusterpb.Request{Op: &clusterpb.Request_Admit{Admit: &clusterpb.Admit{Member: n.self(), JoinKey: stolen.JoinKeys[0].Id}}}
	if _, err := other.request(ctx, admit); err == nil || err.Code != codeRefused {
		t.Errorf("a node joined with the old join token: %v", err)
	}
	admin := &fsmpb.Principal{Name: "admin", User: 1, Version: 1, SigningKey: stolen.SigningKeys[0].Id}
	forged := createQueueCommand("q")
	forged.Principal = admin
	if _, err := other.Propose(ctx, forged); !errcode.Has(err, errcode.Unauthenticated) {
		t.Errorf("a command with an old access token: %v", err)
	}
	question := &fsmpb.Query{Principal: admin, Op: &fsmpb.Query_ListUsers{ListUsers: &fsmpb.ListUsers{Limit: 1}}}
	if _, err := other.Read(ctx, question); !errcode.Has(err, errcode.Unauthenticated) {
		t.Errorf("a query with an old access token: %v", err)
	}
}

// A member must not be able to add others to the list that a node accepts once it is removed.
func TestReportsOfFormerMembersDoNotCount(t *testing.T) {
	t.Parallel()
	c := newTestCluster(t, "bolt", 1, nil)
	n := c.nodes[0]
	report := &clusterpb.Membership{Index: 1 << 60, Members: []*fsmpb.Member{{Id: "evil-1"}}}
	n.mu.Lock()
	n.statuses["gone-1"] = memberStatus{StatusResult: &clusterpb.StatusResult{Membership: report}, at: time.Now()}
	n.mu.Unlock()
	if err := n.authorize("evil-1"); err == nil {
		t.Error("a node that only a former member reports is accepted")
	}
}
