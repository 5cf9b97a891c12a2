//go:build long

package cluster

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/fastqueue/fastqueue/cluster/archive"
	"github.com/fastqueue/fastqueue/cluster/backup"
)

// countingArchive counts the backups that nodes write.
type countingArchive struct {
	archive.Archive
	writes *atomic.Int32
}

func (a countingArchive) Write(ctx context.Context, b archive.Backup, content io.Reader) error {
	a.writes.Add(1)
	return a.Archive.Write(ctx, b, content)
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
				c.Backups = backup.Schedule{To: countingArchive{archive.Directory(to), &writes}, Every: time.Minute, Keep: 2}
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
					got, err := archive.List(t.Context(), n.config.Backups.To)
					if err != nil || !slices.EqualFunc(got, want, func(b archive.Backup, planned time.Time) bool { return b.Planned.Equal(planned) }) {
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
			c.Backups = backup.Schedule{To: archive.Directory(dir), Every: time.Minute, Keep: 100}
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
		found, err := CheckBackup(func(string) (io.ReadCloser, error) { return os.Open(backups[0]) }, 0, hclog.NewNullLogger())
		if err != nil || found.Ready != missed {
			t.Errorf("the backup has %d of %d messages, %v", found.Ready, missed, err)
		}
	})
}

// backupsIn returns the number of ready messages in each backup of a directory, by cluster.
func backupsIn(t *testing.T, dir string) map[string][]uint64 {
	t.Helper()
	paths, err := filepath.Glob(filepath.Join(dir, "*.fqb"))
	if err != nil {
		t.Fatal(err)
	}
	ready := map[string][]uint64{}
	for _, path := range paths {
		found, err := CheckBackup(func(string) (io.ReadCloser, error) { return os.Open(path) }, 0, hclog.NewNullLogger())
		if err != nil {
			t.Fatal(err)
		}
		ready[found.Backup.ClusterId] = append(ready[found.Backup.ClusterId], found.Ready)
	}
	return ready
}

// Each run begins at the same virtual time, so both clusters plan the same backups. The second one is empty and keeps fewer.
func TestClustersLeaveEachOthersBackupsAlone(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	want := map[string][]uint64{}
	for _, run := range []struct{ keep, messages int }{{3, 1}, {2, 0}} {
		change := func(c *Config) {
			c.Backups = backup.Schedule{To: archive.Directory(dir), Every: time.Minute, Keep: run.keep}
		}
		virtual(t, "wal", 1, change, func(c *virtualCluster) {
			c.createQueue(0, "q")
			for range run.messages {
				c.send(0, "q", "job")
			}
			time.Sleep(time.Until(time.Now().Truncate(time.Minute).Add(3*time.Minute + 30*time.Second)))
			want[c.nodes[0].clusterID()] = slices.Repeat([]uint64{uint64(run.messages)}, run.keep)
		})
	}
	if got := backupsIn(t, dir); !reflect.DeepEqual(got, want) {
		t.Errorf("the backups have these messages: %v; want %v", got, want)
	}
}
