//go:build long

package cluster

import (
	"crypto/rand"
	"encoding/base64"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// Every node frees the space of a backlog, however its messages end.
func TestSpaceOfDeletedMessagesReturns(t *testing.T) {
	t.Parallel()
	for way, op := range map[string]*fsmpb.Command{
		"purge":     {Op: &fsmpb.Command_PurgeQueue{PurgeQueue: &fsmpb.PurgeQueue{Name: "q"}}},
		"deletion":  {Op: &fsmpb.Command_DeleteQueue{DeleteQueue: &fsmpb.DeleteQueue{Name: "q"}}},
		"retention": {Op: &fsmpb.Command_UpdateQueue{UpdateQueue: &fsmpb.UpdateQueue{Name: "q", RetentionS: new(uint32(60))}}},
	} {
		virtual(t, "wal", 2, nil, func(c *virtualCluster) {
			c.createQueue(0, "q")
			random := make([]byte, 150_000)
			for range 60 {
				rand.Read(random)
				c.send(0, "q", base64.StdEncoding.EncodeToString(random))
			}
			time.Sleep(time.Minute)
			var full []uint64
			for _, n := range c.nodes {
				n.replica.Load().Snapshot()
				full = append(full, n.FSM().Store().Stats().DiskBytes)
			}
			op.Principal = admin
			c.propose(0, op)
			time.Sleep(15 * time.Second)
			for i, n := range c.nodes {
				if size := n.FSM().Store().Stats().DiskBytes; size >= full[i]/10 {
					t.Errorf("%s: the state of %s has %d of %d bytes", way, name(i), size, full[i])
				}
			}
		})
	}
}

// A low disk frees the log, but not the entries that a stopped member needs.
func TestLowDiskShortensLog(t *testing.T) {
	t.Parallel()
	disks := newTestDisks()
	virtual(t, "wal", 3, func(c *Config) {
		disks.use(c)
		c.SegmentBytes = 64 << 10
	}, func(c *virtualCluster) {
		t := c.t
		c.lead(0)
		c.createQueue(0, "q")
		time.Sleep(2 * pollInterval)
		c.crash(2)
		for range 100 {
			c.send(0, "q", incompressible(20<<10))
		}
		full := logSize(t, c.nodes[0].dir)
		for i := range disks.free {
			disks.free[i].Store(tight)
		}
		time.Sleep(15 * time.Second)
		c.restart(2)
		// The file with the last entry always stays, and catching up has put a mebibyte into it.
		time.Sleep(time.Second)
		c.receive(0, "q", 1, 0)
		time.Sleep(14 * time.Second)
		if installs := c.nodes[2].FSM().Store().Stats().Installs; installs != 0 {
			t.Errorf("the stopped member has needed %d snapshots", installs)
		}
		for i, n := range c.nodes {
			if size := logSize(t, n.dir); size > full/5 {
				t.Errorf("the log of %s has %d of %d bytes", name(i), size, full)
			}
		}
		c.stop(1) // the short log is enough to start
		c.start(1)
		if got := c.receive(1, "q", 1, 0); len(got) != 1 {
			t.Errorf("received %d messages", len(got))
		}
	})
}
