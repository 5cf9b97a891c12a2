package cluster

import (
	"sync"
	"testing"
	"time"
)

// The view waits for the standby until pollTimeout, and the log grows by more than promoteLag after the voters have responded.
func TestFrozenStandbyLeavesBusyVotersReady(t *testing.T) {
	withStandby(t, nil, func(c *virtualCluster) {
		time.Sleep(time.Until(c.nodes[0].started.Add(3*pollInterval + time.Millisecond))) // just after a regular poll
		c.network.hold(address(standby), address(0), true)
		defer c.network.hold(address(standby), address(0), false)
		var load sync.WaitGroup
		defer load.Wait()
		load.Go(func() {
			for range promoteLag + 10 {
				time.Sleep(time.Millisecond)
				c.send(0, "q", "job")
			}
		})
		for _, m := range c.nodes[0].ClusterNow(c.t.Context()).Members {
			if m.Ready != m.Voter {
				c.t.Errorf("%s is ready: %t, with a lag of %d entries and %f s", m.Name, m.Ready, m.Lag, m.LagSeconds)
			}
		}
	})
}
