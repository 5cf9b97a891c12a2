//go:build system

package migration

import (
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/systemtest/harness"
	"github.com/fastqueue/fastqueue/systemtest/release"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

func TestSystemQuickKilledClusterIsMigrated(t *testing.T) {
	t.Parallel()
	migrateKilledCluster(t, "wal")
}

func TestSystemKilledClusterWithBoltIsMigrated(t *testing.T) {
	t.Parallel()
	migrateKilledCluster(t, "bolt")
}

func migrateKilledCluster(t *testing.T, logStore string) {
	c := startOld(t, 3, logStore)
	d := fill(c, c.Nodes[1])
	must(t, c.Close())
	c.rejects(c.Nodes[0], serve, 1, script+" "+c.Nodes[0].DataDir)
	migrated := c.migrate()
	c.restart(migrated)

	must(t, migrated.Kill()) // the others must have the data themselves
	survivor := c.Others(migrated)[0]
	d.check(t, survivor)
}

func TestSystemLaggingFollowerIsRejected(t *testing.T) {
	t.Parallel()
	c := startOld(t, 3, "wal")
	leader, lagging := c.Nodes[0], c.Nodes[2]
	must(t, lagging.Kill())
	d := fill(c, leader)
	must(t, c.Close())
	own, newer := c.position(lagging), c.position(c.Nodes[1])
	c.rejects(lagging, script+" "+dataDir, 1, "positions of 2 of the 3 voters")
	c.rejects(lagging, c.migration(own, own), 1, "positions of 2 of the 3 voters")
	c.rejects(lagging, c.migration(own, newer), 1, "has newer data")
	c.rejects(lagging, c.migration(own, strings.Replace(newer, ":", ":1", 1)), 1, "typing error")

	// The leader's disk is lost, so the other follower has the only copy.
	must(t, os.RemoveAll(filepath.Join(leader.DataDir, "state")))
	c.rejects(leader, c.migration(own, newer), 1, "incomplete")
	c.run(c.Nodes[1], c.migration(own, newer), 0, "is migrated")
	c.restart(c.Nodes[1])
	d.check(t, lagging)
}

func TestSystemLastDirectoryIsMigratedOnRequest(t *testing.T) {
	t.Parallel()
	c := startOld(t, 3, "wal")
	n := c.Nodes[0]
	d := fill(c, n)
	must(t, c.Close())
	c.run(n, script+" --without-majority "+dataDir, 0, "is migrated")
	c.serve(n)
	d.check(t, n)
}

func TestSystemSingleNodeIsMigratedAfterCleanStop(t *testing.T) {
	t.Parallel()
	c := startOld(t, 1, "bolt")
	n, migration := c.Nodes[0], c.guide(script+" "+dataDir)
	d := fill(c, n)
	c.run(n, migration, 1, "is running")
	must(t, n.Terminate())
	_, err := n.Process().Wait(t.Context())
	must(t, err)

	must(t, os.WriteFile(filepath.Join(n.DataDir, "notes"), []byte("of the operator"), 0o600))
	owner := os.Geteuid()
	if owner == 0 {
		owner = 12345
		c.run(n, "chown -R 12345 "+dataDir, 0, "")
	}
	link := filepath.Join(c.Dir, "link") // as with DynamicUser of systemd
	must(t, os.Symlink(n.DataDir, link))
	c.run(n, script+" "+link, 0, "messages    15 (")
	must(t, filepath.Walk(n.DataDir, func(path string, info fs.FileInfo, err error) error {
		if err == nil {
			equal(t, "owner of "+path, int(info.Sys().(*syscall.Stat_t).Uid), owner)
		}
		return err
	}))
	equal(t, "files", []string{c.read(link, "join-token"), c.read(link, "admin-password"), c.read(link, "notes")}, []string{c.token, c.password, "of the operator"})
	c.rejects(n, migration, 1, "is already migrated")
	c.serve(n)
	d.check(t, n)

	// The old program still runs on the old data.
	must(t, n.Kill())
	c.runOld(n, filepath.Join(n.DataDir, "old-5412592"), "serve")
	must(t, n.WaitReady(t.Context()))
	equal(t, "old messages", caller{t: t, node: n}.bearer(d.ada).do(200, "GET /v1/queues/jobs", nil)["message_count"], d.jobs["message_count"])
}

func TestSystemMistakesChangeNothing(t *testing.T) {
	t.Parallel()
	c := startOld(t, 1, "wal")
	n := c.Nodes[0]
	fill(c, n)
	must(t, c.Close())
	advice := script + " " + n.DataDir
	c.rejects(n, "fastqueue join 127.0.0.1:1 --token "+c.token+" --data-dir "+dataDir+" $FLAGS", 1, advice)
	c.rejects(n, "fastqueue restore "+dataDir+" --check", 2, advice)
	c.rejects(n, "fastqueue restore "+dataDir+" --data-dir "+dataDir+"/new", 2, advice)
	c.rejects(n, "fastqueue restore - --data-dir "+dataDir, 1, "is not empty")
	dev := t.TempDir()
	must(t, os.Symlink(n.DataDir, filepath.Join(dev, "node1")))
	c.rejects(n, "fastqueue dev --nodes 1 --data-dir "+dev+" --port "+strings.TrimPrefix(n.HTTP, "127.0.0.1:"), 2, script+" "+dev+"/node1")

	c.rejects(n, script, 2, "DATA_DIR is missing")
	c.rejects(n, script+" --postion "+dataDir, 2, "unknown flag")
	c.rejects(n, script+" "+dataDir+" "+dataDir, 2, "is not a position")
	c.rejects(n, script+" "+dataDir+"/typo", 1, "is not the data directory of a node")
	c.rejects(n, "flock "+dataDir+" "+script+" "+dataDir, 1, "another migration")
	c.rejects(n, "cp -r scripts "+dev+" && "+dev+"/"+script+" "+dataDir, 1, "git fetch --unshallow")

	c.run(n, "for f in "+dataDir+"/state/g-*/MANIFEST-*; do echo garbage, and more of it > $f; done", 0, "")
	c.rejects(n, script+" "+dataDir, 1, "cannot read the old data")
}

// TestSystemKilledMigrationCanBeRepeated kills the migration later and later. The renames at its end are too fast for that.
func TestSystemKilledMigrationCanBeRepeated(t *testing.T) {
	t.Parallel()
	c := startOld(t, 1, "wal")
	n := c.Nodes[0]
	d := fill(c, n)
	must(t, c.Close())
	c.position(n) // builds the conversion, so that no kill leaves a compiler behind
	migration := fmt.Sprintf("exec %s --old-binary %s --new-binary %s %s",
		script, release.Program(t, release.Level6), harness.Program(t), dataDir)
	before, left := c.files(n.DataDir), map[string]bool{}
	for pause := time.Millisecond; ; pause += pause / 8 {
		cmd := c.command(n, migration)
		cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
		p, err := nodes.StartProcess("migrate", cmd, filepath.Join(c.Dir, "migrate.log"), nil)
		must(t, err)
		nodes.Pause(t.Context(), pause)
		if err := syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL); err != syscall.ESRCH { // also its child processes
			must(t, err)
		}
		code, err := p.Wait(t.Context())
		must(t, err)
		c.run(n, "flock "+dataDir+" true", 0, "") // waits for the child processes
		if code > 0 {
			t.Fatalf("after %s: %s", pause, p.Output())
		}
		work, err := filepath.Glob(filepath.Join(n.DataDir, "unfinished-*"))
		must(t, err)
		for _, dir := range work {
			left[filepath.Base(dir)] = true
		}
		if _, err := os.Stat(filepath.Join(n.DataDir, "old-data")); err == nil && len(work) == 0 {
			break
		}
	}
	if len(left) != 2 || !maps.Equal(before, c.files(filepath.Join(n.DataDir, "old-5412592"))) {
		t.Errorf("the old files have changed, or the kills have not hit both the conversion and the restore: %v", left)
	}
	c.serve(n)
	d.check(t, n)
}
