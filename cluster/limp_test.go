package cluster

import (
	"context"
	"strings"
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

func (c *virtualCluster) wantSummary(i int, beginning, part string) {
	c.t.Helper()
	if got := c.nodes[i].Cluster().Summary; !strings.HasPrefix(got, beginning) || !strings.Contains(got, part) {
		c.t.Errorf("%s says %q, want %q and %q", name(i), got, beginning, part)
	}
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

// trySend makes one send, which may fail.
func (c *virtualCluster) trySend(i int) error {
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Second)
	defer cancel()
	_, err := c.nodes[i].Propose(ctx, sendCommand("q", "job"))
	return err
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
