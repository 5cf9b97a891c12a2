//go:build long

package cluster

import (
	"context"
	"testing"
)

// TestMemberMetrics covers the leader, voters, lag and forwarded requests.
func TestMemberMetrics(t *testing.T) {
	t.Parallel()
	virtual(t, "bolt", 3, measured, func(c *virtualCluster) {
		t := c.t
		leads := c.leader()
		leader, follower, third := c.nodes[leads], c.nodes[(leads+1)%3], c.nodes[(leads+2)%3]
		c.createQueue(leads, "q")
		for _, n := range c.nodes {
			want := 0.0
			if n == leader {
				want = 1
			}
			n.eventually(t, "raft_is_leader", want)
			n.eventually(t, "raft_has_leader", 1)
			n.eventually(t, "node_ready", 1)
			n.eventually(t, "voters", 3)
			n.eventually(t, "voters_up", 3)
			n.eventually(t, "failure_tolerance", 1)
		}
		leader.moved(t, map[string]float64{"forwarded_requests_total": 0, "raft_entry_commands_sum": 5}, func() {
			follower.moved(t, map[string]float64{"forwarded_requests_total": 5, "raft_entry_commands_sum": 0, "raft_commit_seconds_count": 0}, func() {
				for range 5 {
					c.send((leads+1)%3, "q", "m")
				}
			})
		})

		leader.eventually(t, "raft_follower_lag_entries", 0, "peer="+third.Name())
		gone := third.Name()
		c.stop((leads + 2) % 3)
		for range 4 {
			c.send(leads, "q", "m")
		}
		eventually(t, "the stopped member to lag", func() bool { return leader.must(t, "raft_follower_lag_entries", "peer="+gone) == 4 })
		for _, n := range []*testNode{leader, follower} {
			n.eventually(t, "voters_up", 2)
			n.eventually(t, "voters", 3)
			n.eventually(t, "failure_tolerance", 0)
		}
		eventually(t, "its lag in seconds to grow", func() bool { return leader.must(t, "raft_follower_lag_seconds", "peer="+gone) > 1 })
		if _, ok := sample(t, leader.registry(), "clock_skew_seconds", "peer="+gone); ok {
			t.Error("the clock of a stopped member is known")
		}

		term := leader.must(t, "raft_term")
		known := follower.must(t, "raft_leader_changes_total")
		leader.moved(t, map[string]float64{"raft_leader_changes_total": 1}, func() {
			ctx, cancel := context.WithTimeout(t.Context(), testDeadline)
			defer cancel()
			if _, err := leader.TransferLeadership(ctx, follower.Name()); err != nil {
				t.Fatal(err)
			}
			follower.eventually(t, "raft_is_leader", 1)
			follower.eventually(t, "raft_leader_changes_total", known+1)
			leader.eventually(t, "raft_is_leader", 0)
			leader.eventually(t, "raft_has_leader", 1)
		})
		if follower.must(t, "raft_term") <= term {
			t.Error("another leader in the same term")
		}
	})
}
