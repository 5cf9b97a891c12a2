package cluster

import (
	"os"
	"strings"
	"testing"
	"time"
)

// The voters of a restored cluster know nothing of the old standbys, which still reach each other.
func TestStandbysReportThatTheirPeersAreAnotherCluster(t *testing.T) {
	t.Parallel()
	virtual(t, "wal", 3, func(c *Config) { c.Standby = c.NodeName != name(0) }, func(c *virtualCluster) {
		time.Sleep(2 * pollInterval)
		c.stop(1)
		c.stop(0)
		if err := os.RemoveAll(c.nodes[0].dir); err != nil {
			c.t.Fatal(err)
		}
		c.start(0)
		change := c.change
		c.change = func(config *Config) {
			change(config)
			config.Peers, config.JoinToken = []string{address(0)}, c.token
		}
		c.start(1)
		time.Sleep(2 * aliveTimeout)
		if got := strings.Join(c.nodes[1].Ready(), "; "); !strings.Contains(got, address(0)+" belongs to another cluster") {
			c.t.Errorf("the standby is not ready because %s", got)
		}
		if got := c.nodes[1].Cluster().Summary; !strings.Contains(got, "The lag of the standby n2 is unknown") {
			c.t.Errorf("the summary is %q", got)
		}
	})
}
