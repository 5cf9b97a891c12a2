//go:build long

package cluster

import (
	"strings"
	"testing"
	"time"
)

func TestNodeIsReadyWhenItHasCaughtUp(t *testing.T) {
	t.Parallel()
	virtual(t, "wal", 3, nil, func(c *virtualCluster) {
		t := c.t
		c.lead(0)
		c.createQueue(0, "q")
		sendBacklog := func() {
			for range 400 {
				c.send(0, "q", strings.Repeat("x", 2_000))
			}
		}
		time.Sleep(time.Second)
		c.crash(2)
		sendBacklog()
		missed := c.nodes[0].FSM().Applied()
		c.network.slow(address(0), address(2), 400_000)
		c.startLoad(1) // the leader keeps moving
		c.restart(2)
		n := c.nodes[2]
		eventually(t, "the node to be ready", func() bool { return len(n.Ready()) == 0 })
		if applied := n.FSM().Applied(); applied < missed {
			t.Errorf("the node is ready at entry %d of %d", applied, missed)
		}

		sendBacklog()
		for goal := c.nodes[0].FSM().Applied(); n.FSM().Applied() < goal; time.Sleep(50 * time.Millisecond) {
			if reasons := n.Ready(); len(reasons) > 0 {
				t.Fatalf("a node that lags later is not ready: %q", reasons)
			}
		}
	})
}

func TestAllNodesAreReadyAfterRestartOfIdleCluster(t *testing.T) {
	t.Parallel()
	virtual(t, "wal", 3, nil, func(c *virtualCluster) {
		for i := range c.nodes {
			c.crash(i)
		}
		for i := range c.nodes {
			c.restart(i)
		}
		c.leader()
		time.Sleep(time.Second)
		for i, n := range c.nodes {
			if reasons := n.Ready(); len(reasons) > 0 {
				c.t.Errorf("a second after the election, %s is not ready: %q", name(i), reasons)
			}
		}
	})
}
