package cluster

import (
	"strings"
	"testing"
	"time"
)

func TestContactTellsAnElectionFromIsolation(t *testing.T) {
	t.Parallel()
	virtual(t, "wal", 3, nil, func(c *virtualCluster) {
		c.createQueue(0, "q")
		old := c.leader()
		other := c.nodes[(old+1)%3]
		c.network.isolate(address(old))
		time.Sleep(100 * time.Millisecond)
		if got := other.Contact(); !got.Current {
			c.t.Errorf("before the election: %+v", got)
		}
		time.Sleep(10 * time.Second)
		if got := other.Contact(); !got.Current || got.Silence >= got.Election {
			c.t.Errorf("after the election: %+v", got)
		}
		if got := c.nodes[old].Contact(); got.Current || got.Silence < got.Election {
			c.t.Errorf("the isolated node: %+v", got)
		}
	})
}

func TestNodeThatLagsIsNotCurrent(t *testing.T) {
	t.Parallel()
	virtual(t, "wal", 3, nil, func(c *virtualCluster) {
		c.createQueue(0, "q")
		leader := c.leader()
		behind := (leader + 1) % 3
		c.network.slow(address(leader), address(behind), slowLink/10)
		c.sendLarge(leader, 2)
		time.Sleep(3 * time.Second)
		if got := c.nodes[behind].Contact(); got.Current {
			c.t.Errorf("%+v", got)
		}
		c.network.slow(address(leader), address(behind), 0)
		c.await("the node to be current", func() bool { return c.nodes[behind].Contact().Current })
	})
}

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
