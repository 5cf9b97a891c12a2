package cluster

import (
	"context"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/fastqueue/fastqueue/cluster/archive"
	"github.com/fastqueue/fastqueue/cluster/backup"
)

// Backups of 0.2 have no cluster in their names. One from a clock that was ahead must not displace current ones.
func TestRetentionOfBackupsWithoutAClusterInTheirNames(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	var other []byte
	virtual(t, "wal", 1, nil, func(c *virtualCluster) { other = c.backup(0) })
	upgraded := false
	change := func(c *Config) {
		if upgraded {
			c.Backups = backup.Schedule{To: archive.Directory(dir), Every: time.Hour, Keep: 2}
		}
	}
	virtual(t, "wal", 1, change, func(c *virtualCluster) {
		t, own := c.t, c.backup(0)
		for day, content := range map[string][]byte{"1999-12-01": other, "1999-12-02": []byte("damaged"), "1999-12-03": own, "1999-12-04": own, "2001-01-01": own} {
			if err := os.WriteFile(filepath.Join(dir, day+"T00-00-00Z.fqb"), content, 0o600); err != nil {
				t.Fatal(err)
			}
		}
		c.crash(0)
		upgraded = true
		time.Sleep(30 * time.Minute)
		c.restart(0)
		time.Sleep(2 * time.Minute)
		files, err := os.ReadDir(dir)
		var days []string
		for _, f := range files {
			days = append(days, f.Name()[:len(time.DateOnly)])
		}
		if want := []string{"1999-12-01", "1999-12-02", "1999-12-04", "2000-01-01", "2001-01-01"}; err != nil || !slices.Equal(days, want) {
			t.Errorf("the backups are of %v, %v; want %v", days, err, want)
		}
	})
}

// hangingArchive takes 90 seconds for a write that fails.
type hangingArchive struct{ archive.Archive }

func (hangingArchive) Write(ctx context.Context, _ archive.Backup, _ io.Reader) error {
	select {
	case <-time.After(90 * time.Second):
	case <-ctx.Done():
	}
	return io.ErrNoProgress
}

func TestLogReportsEachBackupThatHangsOrFails(t *testing.T) {
	t.Parallel()
	var mu sync.Mutex
	var log strings.Builder
	dir := t.TempDir()
	change := func(c *Config) {
		c.Logger = hclog.New(&hclog.LoggerOptions{Level: hclog.Warn, Output: &log, Mutex: &mu})
		c.Backups = backup.Schedule{To: hangingArchive{archive.Directory(dir)}, Every: time.Minute, Keep: 1}
	}
	virtual(t, "wal", 1, change, func(c *virtualCluster) {
		time.Sleep(200 * time.Second)
		mu.Lock()
		defer mu.Unlock()
		if text := log.String(); strings.Count(text, "backup is still running") != 2 || strings.Count(text, "no scheduled backup") != 2 {
			c.t.Errorf("want two warnings and two errors in\n%s", text)
		}
	})
}
