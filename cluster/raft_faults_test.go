package cluster

import (
	"time"
)

// shortLogs makes nodes compact their logs soon. raft-wal can read deleted entries until it deletes
// their segment.
func shortLogs(c *Config) { c.TrailingLogs, c.SegmentBytes = 10, 64<<10 }

// await waits for a condition, in virtual time.
func (c *virtualCluster) await(what string, ok func() bool) {
	c.t.Helper()
	for began := time.Now(); !ok(); time.Sleep(time.Millisecond) {
		if time.Since(began) > 5*time.Minute {
			c.t.Fatalf("waited %s for %s", time.Since(began), what)
		}
	}
}

// leads reports whether a node is the leader and its term has begun.
func (c *virtualCluster) leads(i int) bool { return c.nodes[i].replica.Load().Leadership() != nil }
