//go:build long

package cluster

import (
	"context"
	"errors"
	"io"
	"os"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/fsm/errcode"
)

func (c *virtualCluster) backUp(i int) error {
	backup, err := c.nodes[i].Backup(context.Background(), 0)
	if err != nil {
		return err
	}
	defer backup.Close()
	_, err = io.Copy(io.Discard, backup)
	return err
}

func TestDamageFailsTheBackupAndMovesTheLeadership(t *testing.T) {
	t.Parallel()
	for _, pattern := range []string{"*.sst", "MANIFEST-*"} {
		virtual(t, "wal", 3, nil, func(c *virtualCluster) {
			c.lead(0)
			c.storeBacklog("q")
			time.Sleep(30 * time.Second) // until the files have come to rest
			flipInLargest(c.t, c.stateFiles(0, pattern))
			if c.backUp(0) == nil {
				c.t.Errorf("the backup succeeds with damage in %s", pattern)
			}
			time.Sleep(5 * time.Second)
			c.wantSummary(1, "Degraded.", "Damaged file on n0")
			if c.leader() == 0 {
				c.t.Fatal("the damaged node still leads")
			}
			ctx := context.Background()
			_, err := c.nodes[1].TransferLeadership(ctx, name(0))
			if e, ok := errors.AsType[*errcode.Error](err); !ok || e.Code != CodeTargetDamaged {
				c.t.Errorf("an operator's transfer to the damaged node: %v", err)
			}
			leadership := c.nodes[c.leader()].replica.Load().Leadership()
			if err := leadership.TransferTo(ctx, c.nodes[0].ID(), name(0)); err != nil { // as by an election
				c.t.Fatal(err)
			}
			time.Sleep(5 * time.Second)
			if c.leader() == 0 {
				c.t.Fatal("the damaged node has become the leader again, and stays")
			}
			if got := len(c.receive(0, "q", 20, 0)); got != 20 || c.backUp(1) != nil {
				c.t.Errorf("the others deliver %d of 20 jobs, or write no backup", got)
			}
		})
	}
}

func TestSingleNodeFindsUnreadDamageAndKeepsRunning(t *testing.T) {
	t.Parallel()
	virtual(t, "wal", 1, nil, func(c *virtualCluster) {
		c.storeBacklog("old")
		time.Sleep(50 * time.Second)
		file := flipInLargest(c.t, c.stateFiles(0, "*.sst"))
		time.Sleep(time.Minute)
		c.wantSummary(0, "Degraded.", "Damaged file on n0")
		c.createQueue(0, "new")

		if err := os.Rename(file, file+".lost"); err != nil {
			c.t.Fatal(err)
		}
		time.Sleep(11 * time.Minute)
		c.wantSummary(0, "Degraded.", "Damaged file on n0")
		if err := os.Rename(file+".lost", file); err != nil {
			c.t.Fatal(err)
		}
		flipInLargest(c.t, []string{file}) // the disk returns the right bit again
		time.Sleep(11 * time.Minute)
		c.wantSummary(0, "Healthy.", "")
		if err := c.backUp(0); err != nil {
			c.t.Error(err)
		}
	})
}
