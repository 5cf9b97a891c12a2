package cluster

import (
	"testing"
	"time"
)

func withDrainTime(c *Config) { c.DrainTime = 5 * time.Second }

func TestNodeServesAgainAfterAFailedRemoval(t *testing.T) {
	t.Parallel()
	virtual(t, "wal", 3, withDrainTime, func(c *virtualCluster) {
		c.lead(0)
		time.AfterFunc(time.Second, func() { c.network.isolate(address(1)) })
		if err := c.nodes[0].RemoveMember(c.t.Context(), name(2)); err == nil || !c.nodes[2].Draining() {
			c.t.Fatalf("after another voter has failed during the drain time, the removal returns %v", err)
		}
		time.Sleep(removalPatience + time.Second)
		if reasons := c.nodes[2].Ready(); len(reasons) > 0 {
			c.t.Errorf("the node says %q", reasons)
		}
	})
}
