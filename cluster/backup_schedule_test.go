package cluster

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/fastqueue/fastqueue/cluster/archive"
)

// countingArchive counts the backups that nodes write.
type countingArchive struct {
	archive.Archive
	writes *atomic.Int32
}

func (a countingArchive) Write(ctx context.Context, planned time.Time, backup io.Reader, size int64) error {
	a.writes.Add(1)
	return a.Archive.Write(ctx, planned, backup, size)
}

// TestScheduledBackups runs three nodes with the same schedule for some minutes, first with one
// archive for all and then with one for each.
func TestScheduledBackups(t *testing.T) {
	t.Parallel()
	for _, shared := range []bool{true, false} {
		t.Run(fmt.Sprintf("shared=%t", shared), func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			var writes atomic.Int32
			change := func(c *Config) {
				measured(c)
				to := dir
				if !shared {
					to = filepath.Join(dir, c.NodeName)
				}
				c.Backups = BackupSchedule{To: countingArchive{archive.Directory(to), &writes}, Every: time.Minute, Keep: 2}
			}
			virtual(t, "wal", 3, change, func(c *virtualCluster) {
				t := c.t
				c.createQueue(0, "q")
				began := time.Now().Truncate(time.Minute)
				want := []time.Time{began.Add(3 * time.Minute).UTC(), began.Add(4 * time.Minute).UTC()}
				time.Sleep(time.Until(began.Add(5*time.Minute - time.Second)))
				if n := writes.Load(); shared && n >= 3*4 || !shared && n < 3*4 {
					t.Errorf("the nodes wrote %d backups in four minutes", n)
				}
				for _, n := range c.nodes {
					got, err := n.config.Backups.To.List(t.Context())
					if err != nil || !slices.Equal(got, want) {
						t.Errorf("%s has the backups %v, %v; want %v", n.Name(), got, err, want)
					}
					if last := n.must(t, "backup_last_success_timestamp_seconds"); last != float64(want[1].Unix()) {
						t.Errorf("%s reports a backup of %f, want %d", n.Name(), last, want[1].Unix())
					}
				}
			})
		})
	}
}

// A node that returns must not store its old state under the name of the current backup.
func TestScheduledBackupWaitsForMissedEntries(t *testing.T) {
	t.Parallel()
	const away, missed = 2, 300
	dir := t.TempDir()
	returned := false
	change := func(c *Config) {
		if returned {
			c.Backups = BackupSchedule{To: archive.Directory(dir), Every: time.Minute, Keep: 100}
		}
	}
	virtual(t, "wal", 3, change, func(c *virtualCluster) {
		t := c.t
		c.lead(0)
		c.createQueue(0, "q")
		time.Sleep(time.Second)
		c.crash(away)
		for range missed {
			c.send(0, "q", strings.Repeat("x", 1000))
		}
		time.Sleep(time.Until(time.Now().Truncate(time.Minute).Add(70 * time.Second)))
		c.network.slow(address(0), address(away), 50_000)
		returned = true
		c.restart(away)
		time.Sleep(45 * time.Second)
		backups, err := filepath.Glob(filepath.Join(dir, "*.fqb"))
		if err != nil || len(backups) != 1 {
			t.Fatalf("the backups are %q, %v; want one", backups, err)
		}
		found, err := CheckBackup(func(string) (io.ReadCloser, error) { return os.Open(backups[0]) }, hclog.NewNullLogger())
		if err != nil || found.Ready != missed {
			t.Errorf("the backup has %d of %d messages, %v", found.Ready, missed, err)
		}
	})
}
