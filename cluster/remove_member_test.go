package cluster

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/cluster/clusterpb"
	"github.com/fastqueue/fastqueue/cluster/replica"
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

func TestRemovalRisk(t *testing.T) {
	voters := func(ids ...string) (members []replica.Member) {
		for _, id := range ids {
			members = append(members, replica.Member{ID: id, Voter: true})
		}
		return members
	}
	learner := []replica.Member{{ID: "d-1"}}
	for _, test := range []struct {
		name             string
		leaving, staying []replica.Member
		up               []string
		want             string // the error; empty: none
	}{
		{"all up", voters("c-1"), voters("a-1", "b-1"), []string{"a-1", "b-1"}, ""},
		{"one of two left is down", voters("c-1"), voters("a-1", "b-1"), []string{"a-1"}, "majority_at_risk.voters_down c, b (1, limit 2)"},
		{"one of three left is down", voters("d-1"), voters("a-1", "b-1", "c-1"), []string{"a-1", "b-1"}, ""},
		{"two of three left are down", voters("d-1"), voters("a-1", "b-1", "c-1"), []string{"a-1"}, "majority_at_risk.voters_down d, b, c (1, limit 2)"},
		{"the last one", voters("a-1"), nil, nil, "majority_at_risk.only_voter a"},
		{"the last voter", voters("a-1"), learner, []string{"d-1"}, "majority_at_risk.only_voter a"},
		{"one that does not vote, without a majority", learner, voters("a-1", "b-1"), []string{"a-1"}, ""},
		{"those that don't vote are not counted", voters("c-1"), append(voters("a-1", "b-1"), learner...), []string{"a-1", "d-1"}, "majority_at_risk.voters_down c, b (1, limit 2)"},
	} {
		up := map[string]bool{}
		for _, id := range test.up {
			up[id] = true
		}
		got := ""
		if err := removalRisk(nameOf(test.leaving[0].ID), test.leaving, test.staying, up); err != nil {
			got = err.Error()
		}
		if got != test.want {
			t.Errorf("%s: %q, want %q", test.name, got, test.want)
		}
	}
}

func TestRemovingMembers(t *testing.T) {
	t.Parallel()
	virtual(t, "bolt", 3, nil, func(c *virtualCluster) {
		t := c.t
		c.createQueue(0, "q")
		ctx, cancel := context.WithTimeout(context.Background(), testDeadline)
		defer cancel()
		code := func(err error) string {
			if e, ok := errors.AsType[*errcode.Error](err); ok {
				return e.PublicCode()
			}
			return ""
		}

		err := c.nodes[1].RemoveMember(ctx, "nobody")
		if code(err) != CodeMemberNotFound || !strings.Contains(err.Error(), "nobody, n0, n1, n2") {
			t.Errorf("an unknown member: %v", err)
		}

		first := c.leader()
		asker := (first + 1) % 3
		if err := c.nodes[asker].RemoveMember(ctx, name(first)); err != nil { // the leader itself
			t.Fatal(err)
		}
		gone := c.nodes[first]
		eventually(t, "the node to know", func() bool { return strings.Contains(strings.Join(gone.Ready(), ""), "removed from the cluster") })
		eventually(t, "the end of the calls to it", func() bool {
			_, err := c.nodes[asker].port.Call(ctx, gone.ID(), &clusterpb.Request{Op: &clusterpb.Request_Status{Status: &clusterpb.Status{}}})
			return err != nil
		})
		second := (first + 2) % 3
		servers := func() []string { return c.nodes[second].replica.Load().Voters() }
		if got := servers(); len(got) != 2 || slices.Contains(got, gone.ID()) {
			t.Errorf("the voters are %v", got)
		}
		_, err = gone.Propose(ctx, sendCommand("q", "from a removed node"))
		if code(err) != CodeNoLeader || !strings.Contains(err.Error(), "removed") {
			t.Errorf("a send through the removed node: %v", err)
		}
		query := &fsmpb.Query{Principal: admin, Op: &fsmpb.Query_CheckPrincipal{CheckPrincipal: &fsmpb.CheckPrincipal{}}}
		if _, err = gone.ReadStale(query); code(err) != CodeNoLeader || !strings.Contains(err.Error(), "removed") {
			t.Errorf("a stale read of the removed node: %v", err)
		}
		if s := gone.Cluster().Summary; !strings.HasPrefix(s, "Removed: ") {
			t.Errorf("its summary is %q", s)
		}
		c.send(second, "q", "job")
		eventually(t, "its record to go", func() bool {
			for _, m := range c.nodes[second].members() {
				if m.Name == name(first) {
					return false
				}
			}
			return true
		})
		c.stop(first)

		leader := c.leader()
		other := asker + second - leader
		c.stop(other)
		soon, cancelSoon := context.WithTimeout(ctx, 3*time.Second) // it may lose the leadership first
		defer cancelSoon()
		err = c.nodes[leader].RemoveMember(soon, name(leader)) // the other node does not respond
		if code(err) != CodeMajorityAtRisk && code(err) != CodeNoLeader {
			t.Errorf("removing one of two while the other is down: %v", err)
		}
		c.start(other)
		leader = c.leader()
		other = asker + second - leader
		if err := c.nodes[other].RemoveMember(ctx, name(other)); err != nil { // a node may remove itself
			t.Fatal(err)
		}
		err = c.nodes[leader].RemoveMember(ctx, name(leader))
		if code(err) != CodeMajorityAtRisk || !strings.Contains(err.Error(), CodeOnlyVoter) {
			t.Errorf("removing the last one: %v", err)
		}
		eventually(t, "the other one to know", func() bool {
			return strings.Contains(strings.Join(c.nodes[other].Ready(), ""), "removed from the cluster")
		})
		if got := c.receive(leader, "q", 1, 0); len(got) != 1 {
			t.Errorf("the last node received %q", got)
		}
	})
}

// A node that was removed while it was down must learn this when it returns. The leader must ignore
// its requests.
func TestNodeRemovedWhileDown(t *testing.T) {
	t.Parallel()
	c := newTestCluster(t, "wal", 3, nil)
	c.createQueue(0, "q")
	leader := c.leader()
	away := (leader + 1) % 3
	c.stop(away)
	ctx, cancel := context.WithTimeout(context.Background(), testDeadline)
	defer cancel()
	if err := c.nodes[leader].RemoveMember(ctx, name(away)); err != nil {
		t.Fatal(err)
	}
	n := c.open(away)
	if err := n.Start(); err != nil {
		t.Fatal(err)
	}
	eventually(t, "the node to know", func() bool { return strings.Contains(strings.Join(n.Ready(), ""), "removed from the cluster") })
	if _, err := n.Propose(ctx, sendCommand("q", "job")); err == nil {
		t.Error("a removed node may send")
	}
	if got := c.nodes[leader].replica.Load().Voters(); len(got) != 2 {
		t.Errorf("the voters are %v", got)
	}
	c.send(leader, "q", "job")
}

// Each removal alone leaves a quorum, but both together do not.
func TestConcurrentRemovalsKeepQuorum(t *testing.T) {
	t.Parallel()
	virtual(t, "bolt", 4, nil, func(c *virtualCluster) {
		t := c.t
		c.createQueue(0, "q")
		leader := c.leader()
		c.stop((leader + 1) % 4)
		ctx, cancel := context.WithTimeout(context.Background(), testDeadline)
		defer cancel()
		var removals sync.WaitGroup
		errs := make([]error, 2)
		for i := range errs {
			removals.Go(func() { errs[i] = c.nodes[leader].RemoveMember(ctx, name((leader+2+i)%4)) })
		}
		removals.Wait()
		if errs[0] == nil {
			errs[0], errs[1] = errs[1], errs[0]
		}
		if e, ok := errors.AsType[*errcode.Error](errs[0]); !ok || e.PublicCode() != CodeMajorityAtRisk || errs[1] != nil {
			t.Errorf("the removals answer %v and %v; one has to be refused", errs[0], errs[1])
		}
		c.send(leader, "q", "job")
	})
}

// A promotion during the removal must not add the member again.
func TestRemovedMemberIsNotAddedAgain(t *testing.T) {
	t.Parallel()
	virtual(t, "bolt", 3, nil, func(c *virtualCluster) {
		t := c.t
		leader := c.leader()
		n, removed := c.nodes[leader], c.nodes[(leader+1)%3]
		l := n.replica.Load().Leadership()
		ctx, cancel := context.WithTimeout(context.Background(), testDeadline)
		defer cancel()
		if err := n.RemoveMember(ctx, removed.Name()); err != nil {
			t.Fatal(err)
		}
		n.promote(ctx, l, removed.ID())
		if r := n.replica.Load(); r.Has(removed.ID()) {
			t.Errorf("the removed member is back: %v", r.Members())
		}
	})
}

func TestPartialRemovalIsUnknown(t *testing.T) {
	leaving := []replica.Member{{ID: "a-1"}, {ID: "a-2"}}
	for failing, unknown := range map[string]bool{"a-1": false, "a-2": true} {
		err := removeAll(leaving, func(id string) *errcode.Error {
			if id == failing {
				return replica.NotLeader("it has lost the leadership")
			}
			return nil
		})
		if err == nil || err.Unknown != unknown {
			t.Errorf("%s is not removed: %+v", failing, err)
		}
	}
}

func TestRemovalDoesNotCountStoppingMember(t *testing.T) {
	t.Parallel()
	virtual(t, "bolt", 3, nil, func(c *virtualCluster) {
		t := c.t
		leader := c.leader()
		stopping, other := (leader+1)%3, (leader+2)%3
		c.nodes[stopping].draining.forShutdown()
		ctx, cancel := context.WithTimeout(context.Background(), testDeadline)
		defer cancel()
		err := c.nodes[leader].RemoveMember(ctx, name(other))
		if e, ok := errors.AsType[*errcode.Error](err); !ok || e.Code != CodeVotersDown || !slices.Contains(e.Names, name(stopping)) {
			t.Errorf("a removal that leaves the leader and a node that is about to stop: %v", err)
		}
	})
}
