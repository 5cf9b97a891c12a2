package cluster

import (
	"context"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/limits"
)

func TestMemberLimit(t *testing.T) {
	t.Parallel()
	virtual(t, "bolt", 1, nil, func(c *virtualCluster) {
		t := c.t
		l := c.nodes[0].replica.Load().Leadership()
		id := func(i int) string { return fmt.Sprintf("m%d-1", i) }
		members := l.LockConfiguration()
		for i := range limits.MaxMembers - 1 { // in addition to n0
			if err := members.AddNonvoter(id(i)); err != nil {
				t.Fatal(err)
			}
		}
		members.Unlock()
		r := c.nodes[0].replica.Load()
		member := func(name, id string) *fsmpb.Member {
			return &fsmpb.Member{Name: name, Id: id, ClusterAddress: "x.test:9081", MinLevel: fsm.MinLevel, MaxLevel: fsm.MaxLevel}
		}
		if got := c.nodes[0].admissionError(r, member("one-more", "one-more-1")); !strings.Contains(got, fmt.Sprintf("the limit is %d", limits.MaxMembers)) {
			t.Errorf("one more member: %q", got)
		}
		older := member("older", "older-1")
		older.MinLevel, older.MaxLevel = 0, fsm.MaxLevel-1
		if got := c.nodes[0].admissionError(r, older); !strings.Contains(got, "install version") {
			t.Errorf("one that does not support the level of the cluster: %q", got)
		}
		if got := c.nodes[0].admissionError(r, member("m3", "m3-2")); got != "" {
			t.Errorf("one that lost its directory: %q", got)
		}
		if got := c.nodes[0].admissionError(r, member("m3", "m3-1")); got != "" {
			t.Errorf("a retry: %q", got)
		}
	})
}

// A new token works on every node. A revoked token works on none, even if it is the first one.
func TestCreateAndRevokeJoinTokens(t *testing.T) {
	t.Parallel()
	c := newTestCluster(t, "bolt", 1, nil)
	token, key, err := NewJoinToken()
	if err != nil {
		t.Fatal(err)
	}
	c.propose(0, &fsmpb.Command{Op: &fsmpb.Command_PutJoinKey{PutJoinKey: &fsmpb.PutJoinKey{JoinKey: key}}})
	first := c.nodes[0].currentJoinKeys()[0].Id
	c.propose(0, &fsmpb.Command{Op: &fsmpb.Command_RemoveJoinKey{RemoveJoinKey: &fsmpb.RemoveJoinKey{Id: first}}})
	c.nodes = append(c.nodes, &testNode{dir: filepath.Join(t.TempDir(), "n1")})
	t.Cleanup(func() { c.stop(1) })
	n := c.open(1)
	ctx, cancel := context.WithTimeout(context.Background(), testDeadline)
	defer cancel()
	if err := n.Join(ctx, []string{address(0)}, c.token); err == nil || !strings.Contains(err.Error(), "does not accept the join token") {
		t.Fatalf("joining with a revoked token: %v", err)
	}
	expired, key, err := NewJoinToken()
	if err != nil {
		t.Fatal(err)
	}
	c.propose(0, &fsmpb.Command{Op: &fsmpb.Command_PutJoinKey{PutJoinKey: &fsmpb.PutJoinKey{JoinKey: key, ExpiresInS: 1}}})
	eventually(t, "the token to expire", func() bool { return len(c.nodes[0].currentJoinKeys()) == 1 })
	if err := n.Join(ctx, []string{address(0)}, expired); err == nil || !strings.Contains(err.Error(), "does not accept the join token") {
		t.Fatalf("joining with an expired token: %v", err)
	}
	if err := n.Join(ctx, []string{address(0)}, token); err != nil {
		t.Fatal(err)
	}
	if err := n.WaitVoter(ctx); err != nil {
		t.Fatal(err)
	}
}
