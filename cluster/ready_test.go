package cluster

import (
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
