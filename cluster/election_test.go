//go:build long

package cluster

import (
	"context"
	"slices"
	"testing"
	"time"
)

// Some followers miss the last entries of a leader that changes the members and then fails for good.
func TestMajorityElectsALeaderAfterAHalfKnownChange(t *testing.T) {
	t.Parallel()
	for what, test := range map[string]struct {
		change, lastStep string
		deaf             map[string][]int // the nodes that hear nothing after a step
	}{
		"only the removed node is reached":    {"a member is removed", "remove", map[string][]int{"remove": {1, 2}}},
		"a voter has missed the promotion":    {"a wiped node comes back", "promoted", map[string][]int{"promote": {1}}},
		"a voter has also missed the joining": {"a node joins", "promoted", map[string][]int{"admit": {1}, "promoted": {2}}},
	} {
		t.Run(what, func(t *testing.T) {
			t.Parallel()
			change, onStep := memberChanges[test.change], func(string) {}
			configure := func(c *Config) { c.step = func(step string) { onStep(step) } }
			virtual(t, "wal", change.nodes, configure, func(c *virtualCluster) {
				c.lead(0)
				c.createQueue(0, "q")
				c.send(0, "q", "confirmed")
				reached := make(chan bool, 10)
				onStep = func(step string) {
					time.Sleep(time.Millisecond) // the earlier entries arrive
					for _, i := range test.deaf[step] {
						c.network.hold(address(0), address(i), true)
					}
					if step == test.lastStep {
						reached <- true
					}
				}
				ctx, cancel := context.WithCancel(context.Background())
				made := change.begin(ctx, c)
				defer func() { cancel(); <-made }()
				<-reached
				// The last node gets the longest log, so no other one can win its vote.
				_, _ = c.proposeWithin(0, createQueueCommand("unconfirmed"), 100*time.Millisecond)
				c.crash(0)
				c.awaitAnyLeader()
				if got := c.receive(1, "q", 10, 0); !slices.Equal(got, []string{"confirmed"}) {
					c.t.Errorf("the queue has %q", got)
				}
			})
		})
	}
}

// Each node has led, so all have connections to processes that have ended since then.
func TestRollingRestartHandsOver(t *testing.T) {
	t.Parallel()
	virtual(t, "wal", 3, nil, func(c *virtualCluster) {
		for _, i := range []int{1, 2, 0, 1} {
			c.lead(i)
		}
		for _, i := range []int{0, 2, 1, 0, 1, 2, 0, 1} {
			leader, began := c.leader(), time.Now()
			term := c.nodes[leader].replica.Load().Term()
			c.nodes[i].Drain(c.t.Context())
			c.crash(i)
			next := c.nodes[c.leader()].replica.Load().Term()
			if took := time.Since(began); took >= DefaultHeartbeat || next > term+1 {
				c.t.Errorf("after %s has stopped, a leader took %s and %d terms", name(i), took, next-term)
			}
			c.restart(i)
			time.Sleep(2 * time.Second)
		}
	})
}
