//go:build long

package cluster

import (
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

func TestTimeAheadIsReported(t *testing.T) {
	t.Parallel()
	const year = 365 * 24 * time.Hour
	var ahead [3]atomic.Int64
	virtual(t, "bolt", 3, func(c *Config) {
		measured(c)
		i := int(c.NodeName[1] - '0')
		c.Wall = func() time.Time { return time.Now().Round(0).Add(time.Duration(ahead[i].Load())) }
	}, func(c *virtualCluster) {
		t := c.t
		check := func(when string, want time.Duration, summary string) {
			time.Sleep(25 * time.Second) // two samples of the leader
			c.createQueue(0, when)
			time.Sleep(time.Second)
			for i, n := range c.nodes {
				v, metric := n.Cluster(), n.must(t, "time_ahead_seconds")
				got := time.Duration(v.TimeAheadMs) * time.Millisecond
				if (got-want).Abs() > time.Minute || (time.Duration(metric)*time.Second-want).Abs() > time.Minute || !strings.HasPrefix(v.Summary, summary) {
					t.Errorf("%s: %s reports %s, %.0f s and %q", when, name(i), got, metric, v.Summary)
				}
			}
		}
		ahead[1].Store(int64(-year))
		check("one-behind", 0, "Healthy.")
		ahead[1].Store(int64(year))
		check("one-ahead", 0, "Healthy.")
		ahead[2].Store(int64(year))
		check("two-ahead", 0, "Healthy.") // nobody can know
		ahead[1].Store(0)
		ahead[2].Store(0)
		check("repaired", year, "Degraded. 3 of 3 voters up. You can lose 1 node. The time of the cluster is 365 days ahead of")
	})
}
