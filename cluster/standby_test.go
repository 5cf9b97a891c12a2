package cluster

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/fastqueue/fastqueue/cluster/archive"
	"github.com/fastqueue/fastqueue/cluster/backup"
	"github.com/fastqueue/fastqueue/fsm"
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

// checkStopped returns what a restore finds in the directory of a stopped node.
func (c *testCluster) checkStopped(i int) (*StoppedNode, Restored, error) {
	c.t.Helper()
	s, err := ReadStoppedNode(c.nodes[i].dir)
	if err != nil {
		c.t.Fatal(err)
	}
	log := hclog.NewNullLogger()
	found, err := CheckBackup(func(work string) (io.ReadCloser, error) { return s.Backup(work, "test", log) }, 0, log)
	return s, found, err
}

const healthy = "Healthy. 3 of 3 voters up. You can lose 1 node. "

func TestStandbyNeverVotesOrLeads(t *testing.T) {
	withStandby(t, nil, func(c *virtualCluster) {
		t := c.t
		c.stop(standby)
		c.start(standby)
		c.lead(1) // it has not admitted the standby
		time.Sleep(5 * time.Second)
		c.lead(0)
		c.awaitSummary(healthy + "The standby n3 is less than a second behind.")
		if is := c.nodes[standby].must(t, "node_standby"); is != 1 {
			t.Errorf("after a restart, the metric of the role is %f", is)
		}
		if voters := c.nodes[0].replica.Load().Voters(); len(voters) != 3 {
			t.Errorf("the voters are %v", voters)
		}
		if reasons := c.nodes[standby].Ready(); !slices.Equal(reasons, []string{StandbyText}) {
			t.Errorf("the standby is not ready because of %q", reasons)
		}
		_, err := c.nodes[1].TransferLeadership(t.Context(), name(standby))
		if e, _ := errors.AsType[*fsm.Error](err); e == nil || e.Code != CodeTargetStandby {
			t.Errorf("a transfer to the standby: %v", err)
		}
		for i := range standby {
			c.crash(i)
		}
		time.Sleep(10 * time.Second)
		if r := c.nodes[standby].replica.Load(); r.Leads() || !strings.Contains(c.nodes[standby].Cluster().Summary, "no contact with a leader") {
			t.Errorf("without voters, the standby says: %s", c.nodes[standby].Cluster().Summary)
		}
	})
}

func TestStandbyReturns(t *testing.T) { testStandbyReturns(t, 30*time.Second) }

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

// The status of a distant standby must arrive within pollTimeout, although a new connection takes several round trips.
func TestStandbyOnTheOtherSideOfTheEarth(t *testing.T) {
	withStandby(t, nil, func(c *virtualCluster) {
		c.crash(standby)
		if err := os.RemoveAll(c.nodes[standby].dir); err != nil {
			c.t.Fatal(err)
		}
		c.network.change(func() { c.network.far = address(standby) })
		c.restart(standby)
		c.awaitSummary(healthy + "The standby n3 is less than a second behind.")
		for range 100 {
			began := time.Now()
			c.send(0, "q", "job")
			between(c.t, "a send", time.Since(began), 0, farDelay/2)
			time.Sleep(100 * time.Millisecond)
			if got := c.nodes[0].Cluster().Summary; got != healthy+"The standby n3 is less than a second behind." {
				c.t.Fatal(got)
			}
		}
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

// With 64 entries for each round trip, the standby would need more than 30 of them.
func TestStandbyGetsManyEntriesForEachRoundTrip(t *testing.T) {
	withStandby(t, nil, func(c *virtualCluster) {
		c.network.hold(address(0), address(standby), true)
		for range 2_000 {
			c.send(0, "q", "job")
		}
		c.network.change(func() { c.network.delay = 40 * time.Millisecond })
		c.network.hold(address(0), address(standby), false)
		began := time.Now()
		c.awaitStandby()
		between(c.t, "the standby catches up", time.Since(began), 0, time.Second)
	})
}

// A leader that reaches only the standby appends entries that the next leader replaces.
func TestStandbyGetsOnlyCommittedEntries(t *testing.T) {
	withStandby(t, nil, func(c *virtualCluster) {
		c.send(0, "q", "confirmed")
		c.awaitStandby()
		c.network.hold(address(0), address(1), true)
		c.network.hold(address(0), address(2), true)
		ctx, cancel := context.WithTimeout(c.t.Context(), 200*time.Millisecond)
		defer cancel()
		if _, err := c.nodes[0].Propose(ctx, sendCommand("q", "never committed")); err == nil {
			c.t.Fatal("a leader without a quorum has confirmed a send")
		}
		c.crash(standby)
		if s, found, err := c.checkStopped(standby); err != nil || found.Ready != 1 || s.NeverCaughtUp {
			c.t.Errorf("the standby has %+v, %v", found.Contents, err)
		}
	})
}

func TestStandbyRejectsWrongRolesAndNames(t *testing.T) {
	withStandby(t, nil, func(c *virtualCluster) {
		t := c.t
		wantError := func(err error, text string) {
			t.Helper()
			if err == nil || !strings.Contains(err.Error(), text) {
				t.Errorf("got %v, want an error with %q", err, text)
			}
		}
		old := c.nodes[standby].ID()
		c.crash(2)
		c.stop(standby)
		for i, text := range map[int]string{2: "belongs to a voter", standby: "belongs to a standby"} {
			config := c.config(i)
			config.Standby = !config.Standby
			_, err := New(config).Open()
			wantError(err, text)
		}
		if err := os.RemoveAll(c.nodes[standby].dir); err != nil {
			t.Fatal(err)
		}
		config := c.config(standby)
		config.NodeName = name(2)
		n := New(config)
		if _, err := n.Open(); err != nil {
			t.Fatal(err)
		}
		wantError(n.Bootstrap(BootstrapOptions{JoinToken: c.token}), "cannot be the first node")
		wantError(n.Join(t.Context(), []string{address(1)}, c.token), "is the name of a voter")
		if err := n.Close(); err != nil {
			t.Fatal(err)
		}
		config = c.config(standby)
		config.Standby = false
		n = New(config)
		if _, err := n.Open(); err != nil {
			t.Fatal(err)
		}
		wantError(n.Join(t.Context(), []string{address(1)}, c.token), "is the name of a standby")
		if err := n.Close(); err != nil {
			t.Fatal(err)
		}
		c.start(standby)
		if r := c.nodes[0].replica.Load(); r.Has(old) || len(r.Members()) != 4 {
			t.Errorf("after the standby has lost its disk, the members are %v", r.Members())
		}
	})
}

func TestRestoreOfStandbyThatNeverCaughtUp(t *testing.T) {
	withStandby(t, nil, func(c *virtualCluster) {
		t := c.t
		c.sendLarge(0, 4)
		for _, arrived := range []int{0, 2 << 20} {
			c.stop(standby)
			if err := os.RemoveAll(c.nodes[standby].dir); err != nil {
				t.Fatal(err)
			}
			c.network.slow(address(0), address(standby), 1<<20)
			n := c.open(standby)
			if err := n.Join(t.Context(), []string{address(1)}, c.token); err != nil {
				t.Fatal(err)
			}
			c.await("a part of the log", func() bool { return arrived == 0 || n.FSM().Keys() != nil })
			c.stop(standby)
			s, found, err := c.checkStopped(standby)
			if arrived == 0 && !errors.Is(err, errEmptyStandby) || arrived > 0 && (err != nil || !s.NeverCaughtUp || found.Ready == 4) {
				t.Errorf("with %d bytes: %+v, never caught up: %t, %v", arrived, found.Contents, s.NeverCaughtUp, err)
			}
		}
	})
}

func TestStandbyWritesBackups(t *testing.T) {
	dir := t.TempDir()
	withStandby(t, func(c *Config) {
		if c.Standby {
			c.Backups = backup.Schedule{To: archive.Directory(dir), Every: 5 * time.Second, Keep: 2, Daily: 1}
		}
	}, func(c *virtualCluster) {
		c.send(0, "q", "job")
		time.Sleep(25 * time.Second)
		c.network.isolate(address(standby))
		time.Sleep(5 * time.Second)
		before := fmt.Sprint(backupsIn(c.t.(*testing.T), dir))
		stored, err := archive.List(c.t.Context(), archive.Directory(dir))
		if err != nil || len(stored) != 3 || !strings.HasSuffix(before, " 1 1]]") {
			c.t.Errorf("the standby has stored %v with the messages %s, %v", stored, before, err)
		}
		time.Sleep(15 * time.Second)
		if after, _ := archive.List(c.t.Context(), archive.Directory(dir)); !slices.Equal(after, stored) {
			c.t.Errorf("without contact, the standby has replaced its backups by %v", after)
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
