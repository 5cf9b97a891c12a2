package cluster

import (
	"context"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fastqueue/fastqueue/cluster/clusterpb"
	"github.com/fastqueue/fastqueue/cluster/logstore"
	"github.com/fastqueue/fastqueue/cluster/replica"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// withSyncTimes runs three nodes whose writes to the log take as long as the test says. n0 leads.
func withSyncTimes(t *testing.T, test func(c *virtualCluster, setSyncTime func(int, time.Duration))) {
	delays := map[string]*atomic.Int64{name(0): {}, name(1): {}, name(2): {}}
	virtual(t, "wal", 3, func(c *Config) {
		delay := delays[c.NodeName]
		c.wrapLog = func(s logstore.Store) logstore.Store { return delayedStore{s, delay} }
	}, func(c *virtualCluster) {
		c.lead(0)
		c.createQueue(0, "q")
		test(c, func(i int, d time.Duration) { delays[name(i)].Store(int64(d)) })
		for _, delay := range delays {
			delay.Store(0)
		}
		time.Sleep(time.Second)
	})
}

// keepSending sends a job every half second, and returns how long the last send took.
func (c *virtualCluster) keepSending(length time.Duration) (last time.Duration) {
	for end := time.Now().Add(length); time.Now().Before(end); time.Sleep(time.Second / 2) {
		began := time.Now()
		c.send(1, "q", "job")
		last = time.Since(began)
	}
	return last
}

func (c *virtualCluster) wantSummary(i int, beginning, part string) {
	c.t.Helper()
	if got := c.nodes[i].Cluster().Summary; !strings.HasPrefix(got, beginning) || !strings.Contains(got, part) {
		c.t.Errorf("%s says %q, want %q and %q", name(i), got, beginning, part)
	}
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

func TestSlowReadsCountOnlyBesideAFasterMajority(t *testing.T) {
	t.Parallel()
	member := func(readWaitPercent uint32) memberStatus {
		return memberStatus{StatusResult: &clusterpb.StatusResult{DiskWriteMedianUs: 1000, ReadWaitPercent: readWaitPercent}}
	}
	older := memberStatus{StatusResult: &clusterpb.StatusResult{}}
	for _, test := range []struct {
		name   string
		own    uint32
		others []memberStatus
		want   bool
	}{
		{"one slow disk", 90, []memberStatus{member(0), member(5)}, true},
		{"two slow disks", 90, []memberStatus{member(0), member(60)}, false},
		{"a few slow reads", 10, []memberStatus{member(0), member(0)}, false},
		{"a member of 0.6 reports nothing", 90, []memberStatus{member(0), older}, false},
	} {
		if got := isSlowerThanQuorum(time.Millisecond, test.own, test.others, 2); got != test.want {
			t.Errorf("%s: slow is %t", test.name, got)
		}
	}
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

// trySend makes one send, which may fail.
func (c *virtualCluster) trySend(i int) error {
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Second)
	defer cancel()
	_, err := c.nodes[i].Propose(ctx, sendCommand("q", "job"))
	return err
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

func TestStuckLeaderWithoutSuccessorSaysSo(t *testing.T) {
	t.Parallel()
	virtual(t, "wal", 3, measured, func(c *virtualCluster) {
		c.lead(0)
		c.createQueue(0, "q")
		c.crash(2)
		term, release := c.nodes[0].Cluster().Term, c.nodes[0].replica.Load().Leadership().HoldWrites()
		if c.trySend(1) == nil {
			c.t.Fatal("the leader is not stuck")
		}
		time.Sleep(30 * time.Second)
		for i := range 2 {
			c.wantSummary(i, "Degraded.", "Stalled. Writes through n0")
			if got, _ := sample(t, c.nodes[i].registry(), "writes_stalled"); got != 1 {
				c.t.Errorf("the metric of %s is %v", name(i), got)
			}
		}
		release()
		time.Sleep(5 * time.Second)
		c.wantSummary(1, "Degraded.", "n2 is down")
		if c.nodes[0].Cluster().Term != term {
			c.t.Error("the leader has given up, although the others are no majority")
		}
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

// With syncs of four seconds, a write that finds the disks idle succeeds, and most others do not.
func TestLuckyWritesDoNotEndAStall(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var h writeHealth
		var commitTime atomic.Int64
		propose := func(ctx context.Context, _ *fsmpb.Command) (*fsmpb.Result, error) {
			if !sleep(ctx, time.Duration(commitTime.Load())) {
				h.note(replica.OutcomeUnknown("timeout"))
				return nil, ctx.Err()
			}
			h.note(nil)
			return nil, nil
		}
		go h.watch(t.Context(), propose)
		for _, phase := range []struct {
			name         string
			commit       time.Duration
			clientsFail  bool
			seconds      int
			endsInAStall bool
		}{
			{"clients give up early", time.Millisecond, true, 30, false},
			{"nothing commits in time", time.Minute, true, 20, true},
			{"only the trials are lucky", 4 * time.Second, true, 30, true},
			{"all writes succeed slowly", 4 * time.Second, false, 20, false},
			{"nothing commits again", time.Minute, true, 20, true},
			{"the cause is gone", time.Millisecond, false, 6, false},
		} {
			commitTime.Store(int64(phase.commit))
			wasInAStall := h.isFailing.Load()
			for second := range phase.seconds {
				if phase.clientsFail {
					h.note(replica.OutcomeUnknown("timeout"))
				}
				time.Sleep(time.Second)
				mustBeSettled := wasInAStall == phase.endsInAStall || second == phase.seconds-1
				if mustBeSettled && h.isFailing.Load() != phase.endsInAStall {
					t.Fatalf("%s: after %d seconds, the stall is %t", phase.name, second+1, !phase.endsInAStall)
				}
			}
		}
	})
}
