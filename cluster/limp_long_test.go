//go:build long

package cluster

import (
	"context"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// keepSending sends a job every half second, and returns how long the last send took.
func (c *virtualCluster) keepSending(length time.Duration) (last time.Duration) {
	for end := time.Now().Add(length); time.Now().Before(end); time.Sleep(time.Second / 2) {
		began := time.Now()
		c.send(1, "q", "job")
		last = time.Since(began)
	}
	return last
}

func TestLeaderWithSlowDiskHandsOver(t *testing.T) {
	t.Parallel()
	withSyncTimes(t, func(c *virtualCluster, setSyncTime func(int, time.Duration)) {
		c.keepSending(20 * time.Second)
		setSyncTime(0, 400*time.Millisecond)
		if last := c.keepSending(time.Minute); last > 50*time.Millisecond {
			c.t.Errorf("after a minute, a send takes %s", last)
		}
		c.wantSummary(1, "Healthy.", "Slow disk on n0") // writes are as fast as usual

		// It was slow as a follower, too, so the load is not the cause, and no back-off applies.
		c.keepSending(time.Minute)
		c.lead(0)
		if last := c.keepSending(5 * time.Second); last > 50*time.Millisecond {
			c.t.Errorf("after it has become the leader again, a send takes %s", last)
		}
		setSyncTime(0, 0)
		c.keepSending(30 * time.Second)
		if summary := c.nodes[1].Cluster().Summary; strings.Contains(summary, "Slow") {
			c.t.Errorf("with a fast disk, the summary is %q", summary)
		}
	})
}

// A write waits for a majority, so another leader would not be faster.
func TestLeaderStaysIfMostDisksAreSlow(t *testing.T) {
	t.Parallel()
	withSyncTimes(t, func(c *virtualCluster, setSyncTime func(int, time.Duration)) {
		term := c.nodes[0].Cluster().Term
		setSyncTime(0, 400*time.Millisecond)
		for i := 1; i <= 2; i++ {
			setSyncTime(i, 200*time.Millisecond)
			c.keepSending(time.Minute)
		}
		if now := c.nodes[0].Cluster().Term; now != term {
			c.t.Errorf("slow disks caused %d elections", now-term)
		}
	})
}

// An overloaded leader can look slow, and so will the next one.
func TestSlownessThatFollowsTheLeaderEndsHandovers(t *testing.T) {
	t.Parallel()
	withSyncTimes(t, func(c *virtualCluster, setSyncTime func(int, time.Duration)) {
		term := c.nodes[0].Cluster().Term
		for range 60 {
			leader := c.leader()
			setSyncTime(leader, 100*time.Millisecond)
			c.keepSending(5 * time.Second)
			setSyncTime(leader, 0)
		}
		if handovers := c.nodes[0].Cluster().Term - term; handovers == 0 || handovers > 3 {
			c.t.Errorf("%d handovers in five minutes, want one to three", handovers)
		}
	})
}

func TestLeaderThatCommitsNothingGivesUp(t *testing.T) {
	t.Parallel()
	virtual(t, "wal", 3, nil, func(c *virtualCluster) {
		c.lead(0)
		c.createQueue(0, "q")
		time.Sleep(time.Minute)
		if c.leader() != 0 {
			c.t.Fatal("an idle leader has given up")
		}
		defer c.nodes[0].replica.Load().Leadership().HoldWrites()()
		began := time.Now()
		for c.trySend(1) != nil && time.Since(began) < time.Minute {
		}
		between(t, "a send succeeds", time.Since(began), 10*time.Second, 15*time.Second)
		time.Sleep(30 * time.Second)
		c.wantSummary(0, "Healthy.", "")
	})
}

// The leader applies an entry every five seconds, but too late for the clients.
func TestWritesThatAllTimeOutAreNotHealthy(t *testing.T) {
	t.Parallel()
	withSyncTimes(t, func(c *virtualCluster, setSyncTime func(int, time.Duration)) {
		setSyncTime(1, 4900*time.Millisecond)
		setSyncTime(2, 4900*time.Millisecond)
		var senders sync.WaitGroup
		var confirmed atomic.Int64
		for range 60 {
			senders.Go(func() {
				ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
				defer cancel()
				if _, err := c.nodes[0].Propose(ctx, sendCommand("q", "job")); err == nil {
					confirmed.Add(1)
				}
			})
			time.Sleep(time.Second / 2)
		}
		for i := range c.nodes {
			c.wantSummary(i, "Stalled.", "through n0")
		}
		if senders.Wait(); confirmed.Load() > 2 { // the first ones find an idle disk
			c.t.Errorf("%d sends succeed", confirmed.Load())
		}
		setSyncTime(1, 0)
		setSyncTime(2, 0)
		time.Sleep(15 * time.Second) // the clients have given up
		c.wantSummary(1, "Healthy.", "")
	})
}
