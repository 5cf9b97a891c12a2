//go:build system

package compatibility

import (
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/systemtest/harness"
	"github.com/fastqueue/fastqueue/systemtest/release"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

// The directories of releases before level 1 go through scripts/migrate, which systemtest/migration tests.

func TestSystemQuickDirectoryAfterKill(t *testing.T) {
	t.Parallel()
	openDirectories(t, "wal", (*cluster).kill)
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

// openDirectories ends all nodes of a release at once, and starts today's program in their directories.
func openDirectories(t *testing.T, logStore string, end func(*cluster, ...*nodes.Node)) {
	commit := fullReleaseFrom(t, release.Level1)
	today := harness.Program(t)
	c := startReleased(t, commit, 3, "--log-store="+logStore)
	flushed, logged := c.storeOnDiskAndInLog()
	before := c.contents()
	end(c, c.Nodes...)

	c.start(today, c.Nodes...)
	c.requireContents("after the upgrade", before)
	c.waitLevel(releasedLevel(t, commit))
	logged.use()

	c.raiseLevel(today, end)
	flushed.use()
	flushed.join(today)
	c.waitSameState()
}

func (c *cluster) storeOnDiskAndInLog() (flushed, logged *stock) {
	flushed = c.newStock("flushed")
	c.stop(c.Nodes...) // writes the state to disk
	c.start(c.Binary, c.Nodes...)
	if flushed.level2 != nil {
		flushed.level2.thinBlocks()
	}
	logged = c.newStock("logged") // after a kill, only the Raft log has it
	return flushed, logged
}

// raiseLevel restarts all nodes, and checks that the rise of the level changes no contents.
func (c *cluster) raiseLevel(today string, end func(*cluster, ...*nodes.Node)) {
	before := c.contents()
	end(c, c.Nodes...)
	c.shortenLevelDelay()
	c.start(today, c.Nodes...)
	c.waitLevel(fsm.MaxLevel)
	c.requireContents("after the level has risen", before)
}

func TestSystemQuickBackup(t *testing.T) {
	t.Parallel()
	restoreBackup(t, "wal")
}

func TestSystemBackupWithBolt(t *testing.T) {
	t.Parallel()
	restoreBackup(t, "bolt")
}

func restoreBackup(t *testing.T, logStore string) {
	old := startReleased(t, fullReleaseFrom(t, release.Level1), 1, "--log-store="+logStore)
	s := old.newStock("saved")
	before := old.contents()
	file := filepath.Join(t.TempDir(), "cluster.fqb")
	old.backUp(file)
	old.kill(old.Nodes...)
	restore(s, before, file, logStore)
}

func (c *cluster) backUp(path string) {
	file := get(os.Create(path))(c.t)
	must(c.t, c.admin().Backup(c.t.Context(), file, false))
	must(c.t, file.Close())
}

// After the loss of a majority, the directory of a stopped node is the source of a restore.
func TestSystemRestoreDirectory(t *testing.T) {
	t.Parallel()
	eachLogStore(t, func(t *testing.T, logStore string) {
		commit := fullReleaseFrom(t, release.Level1)
		old := startReleased(t, commit, 1, "--log-store="+logStore)
		s := old.newStock("saved")
		before := old.contents()
		old.kill(old.Nodes...)
		restore(s, before, old.Nodes[0].DataDir, logStore)
	})
}

// restore starts a new cluster of today's program from a source that holds a stock.
func restore(s *stock, before facts, source, logStore string) {
	t := s.t
	c := newCluster(t, harness.Program(t), 1, "--log-store="+logStore)
	c.origin = s.c.origin
	c.restore(source, logStore, before)
	s.c, s.api = c, c.admin()
	s.useRestored()
}

// restore starts a prepared node from a backup or a directory, which must have some contents.
func (c *cluster) restore(source, logStore string, before facts) {
	t := c.t
	c.shortenLevelDelay()
	n := c.Nodes[0]
	output(t, "", c.Binary, "restore", source, "--check") // nothing that a release leaves is a problem
	cmd := command(t, c.Binary, "restore", source, "--data-dir", n.DataDir, "--node-name", n.Name, "--log-store", logStore)
	cmd.Env = append(cmd.Env, n.Env...)
	outputOf(t, cmd)
	must(t, c.Open(t.Context()))
	maps.DeleteFunc(before, func(fact string, _ bool) bool { return strings.HasPrefix(fact, "/v1/cluster/join-tokens ") })
	c.requireContents("after the restore", before)
	c.waitLevel(fsm.MaxLevel)
}
