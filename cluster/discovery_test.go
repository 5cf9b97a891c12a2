//go:build long

package cluster

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/cluster/transport"
)

// The nodes have no join token, and one of them is never started again.
func TestAllNodesGetNewAddresses(t *testing.T) {
	t.Parallel()
	var peers []string
	virtual(t, "wal", 3, func(config *Config) {
		if peers != nil {
			config.Peers, config.AdvertiseCluster = peers, "new."+config.AdvertiseCluster
		}
	}, func(c *virtualCluster) {
		c.createQueue(0, "q")
		c.send(0, "q", "job")
		for i := range 3 {
			c.stop(i)
			peers = append(peers, "new."+address(i))
		}
		c.open(1)
		c.open(2)
		c.resolve = map[string]string{peers[1]: c.resolve[address(1)], peers[2]: c.resolve[address(2)]}
		for _, n := range c.nodes[1:] {
			if err := n.Start(); err != nil {
				c.t.Fatal(err)
			}
		}
		if got := c.receive(c.leader(), "q", 1, 0); !slices.Equal(got, []string{"job"}) {
			c.t.Errorf("the queue has %q", got)
		}
	})
}

func TestPeerOfAnotherClusterIsReported(t *testing.T) {
	t.Parallel()
	for _, sameToken := range []bool{true, false} {
		var token string
		virtual(t, "wal", 1, func(config *Config) {
			config.Peers, config.JoinToken = []string{address(0), address(1)}, token
		}, func(c *virtualCluster) {
			if token = c.token; !sameToken {
				token = transport.NewJoinToken()
			}
			c.nodes = append(c.nodes, &testNode{dir: c.nodes[0].dir + "-other"})
			expect := func(i int, prefix string, foreign float64) {
				c.t.Helper()
				time.Sleep(10 * time.Second)
				summary := c.nodes[i].Cluster().Summary
				if !strings.HasPrefix(summary, prefix) || strings.Contains(summary, address(1-i)) != (foreign > 0) {
					c.t.Errorf("%s says: %s", name(i), summary)
				}
				if got, _ := sample(c.t.(*testing.T), c.nodes[i].registry(), "foreign_peers"); got != foreign {
					c.t.Errorf("%s counts %v foreign peers, want %v", name(i), got, foreign)
				}
			}
			other := c.open(1)
			expect(0, "Healthy.", 0) // the peer is still empty
			err := other.Bootstrap(BootstrapOptions{JoinToken: token, AdminName: "admin", AdminPasswordHash: "hash"})
			if err != nil {
				c.t.Fatal(err)
			}
			expect(0, "Degraded.", 1)
			expect(1, "Degraded.", 1)
			c.stop(1)
			expect(0, "Healthy.", 0)
		})
	}
}
