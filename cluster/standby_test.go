package cluster

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// standby is the number of the standby in withStandby.
const standby = 3

// withStandby runs a test with the leader n0, two followers, a standby and the queue q.
func withStandby(t *testing.T, change func(*Config), test func(*virtualCluster)) {
	t.Helper()
	t.Parallel()
	virtual(t, "wal", standby+1, func(c *Config) {
		c.Standby = c.NodeName == name(standby)
		if change != nil {
			change(c)
		}
	}, func(c *virtualCluster) {
		c.lead(0)
		c.createQueue(0, "q")
		test(c)
	})
}

func (c *virtualCluster) awaitSummary(want string) {
	c.t.Helper()
	for began := time.Now(); c.nodes[0].Cluster().Summary != want; time.Sleep(10 * time.Millisecond) {
		if time.Since(began) > time.Minute {
			c.t.Fatalf("the summary is %q, want %q", c.nodes[0].Cluster().Summary, want)
		}
	}
}

func (c *virtualCluster) awaitStandby() {
	c.t.Helper()
	c.await("the standby to catch up", func() bool { return c.nodes[standby].FSM().Applied() == c.nodes[0].FSM().Applied() })
}

const healthy = "Healthy. 3 of 3 voters up. You can lose 1 node. "

func testStandbyReturns(t *testing.T, absence time.Duration) {
	withStandby(t, func(c *Config) { c.TrailingLogs, c.SnapshotEntries, c.SegmentBytes = 10, 20, 4<<10 }, func(c *virtualCluster) {
		t, leader := c.t, c.nodes[0]
		c.awaitSummary(healthy + "The standby n3 is less than a second behind.")
		c.network.isolate(address(standby))
		for range 60 {
			c.send(1, "q", strings.Repeat("x", 1_000)) // the log drops only whole segments
			time.Sleep(absence / 60)
		}
		c.awaitSummary(healthy + "The standby n3 is down.")
		if up, lag := leader.must(t, "standby_up", "peer=n3"), leader.must(t, "standby_lag_seconds", "peer=n3"); up != 0 || lag < absence.Seconds()-2 {
			t.Errorf("the metrics have up %f and a lag of %f", up, lag)
		}
		r := leader.replica.Load()
		if missing := leader.Workers(t.Context(), "q", "", 1).Missing; len(missing) > 0 || leader.firstNeededEntry(r) != r.FSM().Applied() {
			t.Errorf("the leader misses the workers of %v, and keeps its log from %d of %d", missing, leader.firstNeededEntry(r), r.FSM().Applied())
		}
		c.send(0, "q", "after the last compaction")
		c.network.heal(address(standby))
		c.awaitStandby()
		if c.nodes[standby].FSM().Store().Stats().Installs == 0 {
			t.Error("the standby needed no snapshot, so it has kept the log from being compacted")
		}
		c.awaitSummary(healthy + "The standby n3 is less than a second behind.")
	})
}

// With the leader, a standby would be two of four members.
func TestStandbyIsNoPartOfAQuorum(t *testing.T) {
	withStandby(t, nil, func(c *virtualCluster) {
		c.crash(2)
		c.awaitSummary("Degraded. 2 of 3 voters up (n2 is down). You can lose 0 nodes. The standby n3 is less than a second behind.")
		if err := c.nodes[0].RemoveMember(c.t.Context(), name(1)); err == nil {
			c.t.Error("the leader has removed the only other voter that is up")
		}
		c.stop(0) // it transfers the leadership if it can
		time.Sleep(10 * time.Second)
		if c.nodes[1].replica.Load().Leads() || c.nodes[standby].replica.Load().Leads() {
			c.t.Error("one voter and the standby have elected a leader")
		}
	})
}

func TestStandbyWithFullDiskStopsNoSends(t *testing.T) {
	withStandby(t, func(c *Config) {
		if c.Standby {
			c.Disk = func(string) (free, total uint64, err error) { return 1 << 20, 1 << 40, nil }
		}
	}, func(c *virtualCluster) {
		c.awaitSummary(healthy + "The standby n3 is less than a second behind. Disk low on n3.")
		c.send(0, "q", "job")
	})
}

func TestPausedRestoreKeepsLongPollsUntilItsEnd(t *testing.T) {
	t.Parallel()
	old := newTestCluster(t, "wal", 1, nil)
	old.createQueue(0, "q")
	old.send(0, "q", "job")
	c := newTestCluster(t, "wal", 0, nil)
	c.nodes = []*testNode{{dir: t.TempDir()}}
	defer c.stop(0)
	options := c.restoreOptions(c.nodes[0].dir)
	options.Paused = true
	if _, err := Restore(openBytes(old.backup(0)), options); err != nil {
		t.Fatal(err)
	}
	c.start(0)
	got := make(chan []string)
	go func() { got <- c.receive(0, "q", 1, 20*time.Second) }()
	eventually(t, "a long poll", func() bool {
		q, _ := c.nodes[0].Read(t.Context(), &fsmpb.Query{Principal: admin, Op: &fsmpb.Query_GetQueue{GetQueue: &fsmpb.GetQueue{Name: "q"}}})
		return q.GetQueue().GetLongPolls() == 1
	})
	c.send(0, "q", "second job")
	if v := c.nodes[0].Cluster(); !v.Paused || !strings.Contains(v.Summary, PausedText) || len(c.receive(0, "q", 1, 0)) > 0 {
		t.Errorf("the cluster is not paused: %s", v.Summary)
	}
	if !c.propose(0, &fsmpb.Command{Op: &fsmpb.Command_PauseCluster{PauseCluster: &fsmpb.PauseCluster{}}}).GetWasPaused() {
		t.Error("there was no pause to end")
	}
	if bodies := <-got; !slices.Equal(bodies, []string{"job"}) {
		t.Errorf("the long poll got %q", bodies)
	}
}
