//go:build system

package compatibility

import (
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/cmd/torture/nodes"
	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/systemtest/harness"
	"github.com/fastqueue/fastqueue/systemtest/release"
)

// The directories of releases before level 1 go through scripts/migrate, which systemtest/migration tests.

func TestSystemQuickDirectoryAfterKill(t *testing.T) {
	t.Parallel()
	openDirectoriesOf(t, release.Latest, "wal", (*cluster).kill)
}

func TestSystemOlderDirectoryAfterKill(t *testing.T) {
	t.Parallel()
	olderReleasesFrom(release.Level1).eachInParallel(t, func(t *testing.T, commit string) {
		openDirectoriesOf(t, commit, "wal", (*cluster).kill)
	})
}

func TestSystemDirectoryAfterKillWithBolt(t *testing.T) {
	t.Parallel()
	openDirectories(t, "bolt", (*cluster).kill)
}

func TestSystemDirectoryAfterStop(t *testing.T) {
	t.Parallel()
	openDirectories(t, "wal", (*cluster).stop)
}

func TestSystemDirectoryAfterStopWithBolt(t *testing.T) {
	t.Parallel()
	openDirectories(t, "bolt", (*cluster).stop)
}

// startReleased starts nodes of a release.
func startReleased(t *testing.T, commit string, size int, flags ...string) *cluster {
	t.Helper()
	c := newCluster(t, release.Program(t, commit), size, flags...)
	c.origin = commit
	must(t, c.Open(t.Context()))
	return c
}

func openDirectories(t *testing.T, logStore string, end func(*cluster, ...*nodes.Node)) {
	eachReleaseInParallel(t, release.Level1, func(t *testing.T, commit string) { openDirectoriesOf(t, commit, logStore, end) })
}

// openDirectoriesOf ends all nodes of a release at once, and starts today's program in their directories.
func openDirectoriesOf(t *testing.T, commit, logStore string, end func(*cluster, ...*nodes.Node)) {
	today := harness.Program(t)
	c := startReleased(t, commit, 3, "--log-store="+logStore)
	flushed := c.newStock("flushed")
	c.stop(c.Nodes...) // writes the state to disk
	c.start(c.Binary, c.Nodes...)
	if flushed.level2 != nil {
		flushed.level2.thinBlocks()
	}
	logged := c.newStock("logged") // after a kill, only the Raft log has it
	before := c.contents()
	end(c, c.Nodes...)

	c.start(today, c.Nodes...)
	c.requireContents("after the upgrade", before)
	c.waitLevel(releasedLevel(t, commit))
	logged.use()

	before = c.contents()
	end(c, c.Nodes...)
	c.shortenLevelDelay()
	c.start(today, c.Nodes...)
	c.waitLevel(fsm.MaxLevel)
	c.requireContents("after the level has risen", before)
	flushed.use()
	flushed.join(today)
	c.waitSameState()
}

func TestSystemQuickBackup(t *testing.T) {
	t.Parallel()
	restoreBackup(t, latestRelease, "wal")
}

func TestSystemOlderBackup(t *testing.T) {
	t.Parallel()
	restoreBackup(t, olderReleasesFrom(release.Level1), "wal")
}

func TestSystemBackupWithBolt(t *testing.T) {
	t.Parallel()
	restoreBackup(t, releasesFrom(release.Level1), "bolt")
}

func restoreBackup(t *testing.T, commits releases, logStore string) {
	commits.eachInParallel(t, func(t *testing.T, commit string) { restoreBackupOf(t, commit, logStore) })
}

func restoreBackupOf(t *testing.T, commit, logStore string) {
	old := startReleased(t, commit, 1, "--log-store="+logStore)
	s := old.newStock("saved")
	before := old.contents()
	file := get(os.Create(filepath.Join(t.TempDir(), "cluster.fqb")))(t)
	must(t, s.api.Backup(t.Context(), file, false))
	must(t, file.Close())
	old.kill(old.Nodes...)
	restore(s, before, file.Name(), logStore)
}

// After the loss of a majority, the directory of a stopped node is the source of a restore.
func TestSystemRestoreDirectory(t *testing.T) {
	t.Parallel()
	eachLogStore(t, func(t *testing.T, logStore string) {
		eachReleaseInParallel(t, release.Level1, func(t *testing.T, commit string) {
			old := startReleased(t, commit, 1, "--log-store="+logStore)
			s := old.newStock("saved")
			before := old.contents()
			old.kill(old.Nodes...)
			restore(s, before, old.Nodes[0].DataDir, logStore)
		})
	})
}

// restore starts a new cluster of today's program from a source that holds a stock.
func restore(s *stock, before facts, source, logStore string) {
	t := s.t
	c := newCluster(t, harness.Program(t), 1, "--log-store="+logStore)
	c.origin = s.c.origin
	c.shortenLevelDelay()
	n := c.Nodes[0]
	output(t, "", c.Binary, "restore", source, "--check") // nothing that a release leaves is a problem
	output(t, "", c.Binary, "restore", source, "--data-dir", n.DataDir, "--node-name", n.Name, "--log-store", logStore)
	must(t, c.Open(t.Context()))
	maps.DeleteFunc(before, func(fact string, _ bool) bool { return strings.HasPrefix(fact, "/v1/cluster/join-tokens ") })
	c.requireContents("after the restore", before)
	c.waitLevel(fsm.MaxLevel)
	s.c, s.api = c, c.admin()
	s.useRestored()
}
