//go:build long

package cluster

import (
	"path/filepath"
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

// A snapshot has hard links to all files of the state, so the leader cannot free their space while it exists.
func TestLeaderKeepsNoSnapshotForStandbyThatIsDown(t *testing.T) {
	withStandby(t, func(c *Config) { c.TrailingLogs, c.SegmentBytes = 1, 64<<10 }, func(c *virtualCluster) {
		snapshots := func() []string {
			found, _ := filepath.Glob(filepath.Join(c.nodes[0].dir, stateDir, "tmp-send-*")) // the pattern is valid
			return found
		}
		c.crash(standby)
		c.send(0, "q", "the leader retries this entry")
		time.Sleep(time.Second)
		c.sendLarge(0, 2)
		c.await("a snapshot", c.nodes[0].replica.Load().Snapshot)
		c.network.slow(address(0), address(standby), slowLink)
		c.restart(standby)
		c.await("the transfer", func() bool { return len(snapshots()) > 0 })
		c.crash(standby)
		time.Sleep(5 * time.Second)
		if kept := snapshots(); len(kept) > 0 {
			c.t.Errorf("the leader keeps %v", kept)
		}
		c.restart(standby)
		c.awaitStandby()
	})
}

// The link carries less than one full request before that times out.
func TestStandbyCatchesUpOverThinLink(t *testing.T) {
	withStandby(t, nil, func(c *virtualCluster) {
		c.crash(standby)
		c.send(0, "q", "the leader retries this entry")
		time.Sleep(time.Second)
		for range 100 {
			c.send(0, "q", incompressible(7_000))
		}
		c.network.slow(address(0), address(standby), 125_000)
		c.restart(standby)
		c.awaitStandby()
	})
}
