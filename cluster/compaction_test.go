//go:build long

package cluster

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/cluster/logstore"
)

// The log has a limit in bytes, also if its entries are large or if each process appends too little to trigger a snapshot.
func TestLogIsLimitedInBytes(t *testing.T) {
	t.Parallel()
	const snapshotBytes = 512 << 10
	for _, logStore := range []string{"bolt", "wal"} {
		virtual(t, logStore, 1, func(c *Config) {
			c.SnapshotBytes, c.SegmentBytes = snapshotBytes, snapshotBytes/2 // as with the defaults
		}, func(c *virtualCluster) {
			c.createQueue(0, "q")
			body := incompressible(20 << 10)
			for range 8 { // processes
				for range 20 { // a fifth more than snapshotBytes in three of them
					c.send(0, "q", body)
					time.Sleep(100 * time.Millisecond)
				}
				if size := logSize(t, c.nodes[0].dir); size > 4*snapshotBytes {
					t.Errorf("%s: the log takes %d bytes of the disk, %d times what triggers a snapshot", logStore, size, size/snapshotBytes)
				}
				c.stop(0)
				c.start(0)
			}
		})
	}
}

func logSize(t testing.TB, dataDir string) (size int64) {
	t.Helper()
	files, err := os.ReadDir(filepath.Join(dataDir, logDir))
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range files {
		if f.Name() == "synced" { // the marker has no log entries, and never grows
			continue
		}
		info, err := f.Info()
		if err != nil {
			t.Fatal(err)
		}
		size += info.Size()
	}
	return size
}

// While a member receives a snapshot, the entries that follow it stay in the log. Otherwise the member would need another
// snapshot as soon as it has the first.
func TestMemberCatchesUpUnderLoad(t *testing.T) {
	t.Parallel()
	logs := map[string]logstore.Store{}
	virtual(t, "wal", 3, func(c *Config) {
		c.TrailingLogs, c.SnapshotEntries, c.SegmentBytes = 80, 20, 4<<10 // the load fills this in two seconds
		node := c.AdvertiseCluster
		c.wrapLog = func(s logstore.Store) logstore.Store {
			logs[node] = s
			return s
		}
	}, func(c *virtualCluster) {
		c.createQueue(0, "q")
		leader := c.leader()
		behind, third := (leader+1)%3, (leader+2)%3
		c.crash(behind)
		c.makeState(leader, third)
		c.network.slow(address(leader), address(behind), 1_500_000) // so that the snapshot takes four
		c.startLoad(third)
		c.restart(behind)
		time.Sleep(10 * time.Second)
		lag := c.nodes[leader].FSM().Applied() - c.nodes[behind].FSM().Applied()
		if installs := c.nodes[behind].FSM().Store().Stats().Installs; lag > 50 || installs != 1 {
			t.Errorf("after ten seconds the member is %d entries behind, and has received %d snapshots", lag, installs)
		}
		c.await("a compaction afterwards", func() bool {
			first, err := logs[address(leader)].FirstIndex()
			return err == nil && c.nodes[leader].FSM().Applied()-first < 150
		})
	})
}
