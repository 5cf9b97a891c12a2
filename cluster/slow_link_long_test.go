//go:build long

package cluster

import (
	"testing"
	"time"
)

// A request of Raft times out after five seconds, so it must not hold more entries than a slow link
// can carry in that time.
func TestLargeEntriesOverSlowLink(t *testing.T) {
	t.Parallel()
	virtual(t, "wal", 3, nil, func(c *virtualCluster) {
		c.createQueue(0, "q")
		leader := c.leader()
		behind, third := (leader+1)%3, (leader+2)%3
		c.crash(behind)
		c.sendLarge(third, 16)
		c.network.slow(address(leader), address(behind), slowLink)
		c.restart(behind)
		began := time.Now()
		c.await("the slow member to catch up", func() bool { return c.nodes[behind].FSM().Applied() == c.nodes[leader].FSM().Applied() })
		between(t, "the slow member catches up", time.Since(began), 0, 12*time.Second)
	})
}

// A snapshot may take longer than other requests of Raft.
func TestSnapshotOverSlowLink(t *testing.T) {
	t.Parallel()
	virtual(t, "wal", 3, func(c *Config) { c.TrailingLogs, c.SegmentBytes = 10, 64<<10 }, func(c *virtualCluster) {
		c.createQueue(0, "q")
		leader := c.leader()
		behind, third := (leader+1)%3, (leader+2)%3
		c.crash(behind)
		c.sendLarge(third, 16)
		for _, i := range []int{leader, third} {
			c.await("a snapshot", func() bool { return c.nodes[i].replica.Load().Snapshot() })
		}
		c.network.slow(address(leader), address(behind), slowLink)
		c.restart(behind)
		began := time.Now()
		store := c.nodes[behind].FSM().Store()
		c.await("the snapshot to arrive", func() bool { return store.Stats().Installs > 0 })
		between(t, "the snapshot arrives", time.Since(began), 0, 12*time.Second)
	})
}
