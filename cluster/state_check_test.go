package cluster

import (
	"context"
	"crypto/rand"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/fsm"
)

func (c *testCluster) stateFiles(i int, pattern string) []string {
	files, _ := filepath.Glob(filepath.Join(c.nodes[i].dir, stateDir, "g-*", pattern))
	if len(files) == 0 {
		c.t.Fatalf("%s has no file %s", name(i), pattern)
	}
	return files
}

// flipInLargest changes one bit, a third into the largest of the files. It returns that file.
func flipInLargest(t testing.TB, files []string) string {
	var largest string
	var content []byte
	for _, file := range files {
		if b, _ := os.ReadFile(file); len(b) > len(content) {
			largest, content = file, b
		}
	}
	content[len(content)/3] ^= 4
	file, err := os.OpenFile(largest, os.O_WRONLY, 0)
	if err == nil {
		defer file.Close()
		_, err = file.Write(content)
	}
	if err != nil {
		t.Fatal(err)
	}
	return largest
}

// storeBacklog leaves bodies in the files of n0 that nobody reads.
func (c *virtualCluster) storeBacklog(queue string) {
	c.createQueue(0, queue)
	for range 20 {
		body := ""
		for range 200 {
			body += rand.Text()
		}
		c.send(0, queue, body)
	}
	if !c.nodes[0].replica.Load().Snapshot() {
		c.t.Fatal("no snapshot")
	}
}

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
			if e, ok := errors.AsType[*fsm.Error](err); !ok || e.Code != CodeTargetDamaged {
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

// A follower writes no backups, and would learn of the damage only at its next start.
func TestDailyCheckReadsTheManifest(t *testing.T) {
	t.Parallel()
	virtual(t, "wal", 1, nil, func(c *virtualCluster) {
		c.storeBacklog("old")
		time.Sleep(50 * time.Second)
		flipInLargest(c.t, c.stateFiles(0, "MANIFEST-*"))
		time.Sleep(time.Minute)
		c.wantSummary(0, "Degraded.", "Damaged file on n0")
	})
}

func TestRefusedStartDeletesNoTable(t *testing.T) {
	t.Parallel()
	virtual(t, "bolt", 1, func(c *Config) { c.TrailingLogs = 1 }, func(c *virtualCluster) {
		for _, queue := range []string{"a", "b", "c"} {
			c.storeBacklog(queue)
		}
		c.stop(0)
		flipInLargest(c.t, c.stateFiles(0, "MANIFEST-*"))
		before := c.stateFiles(0, "*")
		if c.open(0).Start() == nil {
			c.t.Fatal("the node starts without a part of its state")
		}
		if after := c.stateFiles(0, "*"); !slices.Equal(after, before) {
			c.t.Errorf("the state had %d files, and now has %d or other ones", len(before), len(after))
		}
	})
}
