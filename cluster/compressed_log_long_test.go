//go:build long

package cluster

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// loggedBytes sends a body through node 1, and returns how much that adds to the log of node 0.
func (c *virtualCluster) loggedBytes(body string) int {
	before := c.nodes[0].must(c.t, "wal_appended_bytes_total")
	c.send(1, "q", body)
	synctest.Wait()
	return int(c.nodes[0].must(c.t, "wal_appended_bytes_total") - before)
}

// Node 2 is down, and gets all entries from the leader's log.
func TestLogIsCompressed(t *testing.T) {
	t.Parallel()
	orders := strings.Repeat(`{"title":"grüne Lampe","quantity":1},`, 1_000)
	noise := incompressible(len(orders))
	for _, logStore := range []string{"bolt", "wal"} {
		virtual(t, logStore, 3, measured, func(c *virtualCluster) {
			c.lead(0)
			c.createQueue(0, "q")
			c.crash(2)
			if n := c.loggedBytes(orders); n > len(orders)/10 {
				c.t.Errorf("%s: %d bytes take %d in the log", logStore, len(orders), n)
			}
			if n := c.loggedBytes(noise); n < len(noise) || n > len(noise)+500 {
				c.t.Errorf("%s: %d random bytes take %d in the log", logStore, len(noise), n)
			}
			c.restart(2)
			time.Sleep(2 * pollInterval)
			c.lead(2)
			c.wantAll("q", orders, noise)
		})
	}
}
