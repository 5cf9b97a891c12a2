//go:build long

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
	"github.com/fastqueue/fastqueue/fsm/errcode"
)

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
		if e, _ := errors.AsType[*errcode.Error](err); e == nil || e.Code != CodeTargetStandby {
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
