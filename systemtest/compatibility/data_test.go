//go:build system

package compatibility

import (
	"crypto/sha256"
	"errors"
	"io/fs"
	"maps"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/admin"
	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/systemtest/harness"
	"github.com/fastqueue/fastqueue/systemtest/release"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

// systemtest/migration tests the directories of 0.1, which has no backups.

// olderReleases have directories below fsm.MinLevel.
var olderReleases = release.Commits[1 : len(release.Commits)-1]

// eachRecording runs a parallel subtest for each log store of each release.
func eachRecording(t *testing.T, commits []string, test func(*testing.T, *recordedData)) {
	for _, commit := range commits {
		for _, logStore := range []string{"wal", "bolt"} {
			t.Run(release.Versions[commit]+"/"+logStore, func(t *testing.T) {
				t.Parallel()
				test(t, unpackData(t, commit, logStore))
			})
		}
	}
}

func TestSystemQuickDirectoryOfLatestRelease(t *testing.T) {
	t.Parallel()
	eachRecording(t, []string{release.Latest}, func(t *testing.T, data *recordedData) {
		c := data.newNode(t, todaysSource(t))
		must(t, c.Open(t.Context()))
		c.upgradeAndUse(data)
	})
}

func TestSystemQuickBackupOfLatestRelease(t *testing.T) {
	t.Parallel()
	restoreBackup(t, unpackData(t, release.Latest, "wal"))
}

func TestSystemBackups(t *testing.T) {
	t.Parallel()
	eachRecording(t, release.Commits[1:], restoreBackup)
}

func restoreBackup(t *testing.T, data *recordedData) {
	c := data.newNode(t, todaysSource(t))
	n, backup := c.Nodes[0], filepath.Join(data.dir, recordedBackup)
	n.DataDir = filepath.Join(t.TempDir(), "restored")
	c.runWithClock(c.Binary, "restore", backup, "--check") // nothing that a release leaves is a problem
	c.runWithClock(c.Binary, "restore", backup, "--paused=false",
		"--data-dir", n.DataDir, "--node-name", n.Name, "--log-store", data.logStore)
	c.openRestored(data).useRestored()
}

// The way for a single node or a lost cluster.
func TestSystemOlderDirectoriesAreMigrated(t *testing.T) {
	t.Parallel()
	eachRecording(t, olderReleases, func(t *testing.T, data *recordedData) {
		c := data.newNode(t, todaysSource(t))
		c.requireRefusal()
		c.migrate()
		c.openRestored(data)
		c.recordedStock("logged", data.Handles["logged"]).useRestored()
	})
}

// killingMove is an mv whose calls alternate between killing their script and moving the file.
const killingMove = `#!/bin/sh
if mkdir "$0.killed" 2>/dev/null; then
  kill -KILL $PPID
  exit
fi
rmdir "$0.killed"
PATH=${PATH#*:} exec mv "$@"
`

// The script is killed before each of its moves, and the next run must continue.
func TestSystemKilledMigrationContinues(t *testing.T) {
	t.Parallel()
	data := unpackData(t, olderReleases[len(olderReleases)-1], "wal")
	c := data.newNode(t, todaysSource(t))
	dir, bin := c.Nodes[0].DataDir, t.TempDir()
	before := filesOf(t, dir)
	must(t, os.WriteFile(filepath.Join(bin, "mv"), []byte(killingMove), 0o700))
	kills := 0
	for {
		cmd := c.migration()
		cmd.Env = append(cmd.Env, "PATH="+bin+":"+os.Getenv("PATH"))
		out, err := cmd.CombinedOutput()
		if err == nil {
			break
		}
		kills++
		if isKilled := cmd.ProcessState.ExitCode() == -1; !isKilled || kills > 50 {
			t.Fatalf("run %d of the migration: %v\n%s", kills, err, out)
		}
	}
	if kills < 5 {
		t.Errorf("the migration was killed only %d times", kills)
	}
	requireFiles(t, "after the migration", filepath.Join(dir, "old-data"), before)
	c.openRestored(data)
}

// The way for a running cluster, which also keeps logins, receipts and sessions. 0.7 opens the
// directories of all releases since 0.2, and each later release those of the one before.
func TestSystemOlderDirectoriesOpenAfterTheLatestRelease(t *testing.T) {
	t.Parallel()
	for _, commit := range olderReleases {
		t.Run(release.Versions[commit], func(t *testing.T) {
			t.Parallel()
			data := unpackData(t, commit, "wal")
			first := max(slices.Index(release.Commits, release.Level6), slices.Index(release.Commits, commit)+1)
			c := data.newNode(t, release.Source(t, release.Commits[first]))
			n := c.Nodes[0]
			flags := n.Flags
			c.shortenLevelDelay()
			must(t, c.Open(t.Context()))
			for level := first; level < fsm.MinLevel; level++ { // the position of a release is its level
				c.waitLevel(uint32(level))
				c.stop(n)
				c.start(programWithClock(t, release.Source(t, release.Commits[level+1])), n)
			}
			c.waitLevel(fsm.MinLevel)
			c.stop(n)

			n.Flags, c.Binary = flags, programWithClock(t, todaysSource(t))
			c.start(c.Binary, n)
			c.upgradeAndUse(data)
		})
	}
}

// A node of the latest release is killed after its level has risen, so its log has entries of two
// levels. Only that release can apply both, and the script must find it.
func TestSystemDirectoryWithTwoLevelsIsMigrated(t *testing.T) {
	t.Parallel()
	older := release.Program(t, olderReleases[len(olderReleases)-1])
	c := startNode(t, older)
	n, released := c.Nodes[0], release.Program(t, release.Latest)
	c.request(http.MethodPost, "/v1/queues", `{"name": "jobs"}`)
	send := func(body string) {
		c.request(http.MethodPost, "/v1/queue/jobs", `{"Action": "SendMessage", "MessageBody": "`+body+`"}`)
	}
	send("before")
	c.stop(n)
	c.shortenLevelDelay()
	c.start(released, n)
	c.waitLevel(fsm.MinLevel)
	c.request(http.MethodPatch, "/v1/queues/jobs", `{"labels": ["order"]}`)
	send("after")
	c.kill(n)
	n.Binary = harness.Program(t)
	c.requireRefusal()

	before, script := filesOf(t, n.DataDir), filepath.Join(tree, "scripts/migrate/run.sh")
	out, err := command(t, script, n.DataDir, "--old-binary", older, "--new-binary", n.Binary).CombinedOutput()
	if err == nil || !strings.Contains(string(out), "install version") {
		t.Errorf("with a binary that is too old, the migration ends with %v:\n%s", err, out)
	}
	requireFiles(t, "after the refused migration", n.DataDir, before)
	output(t, "", script, n.DataDir, "--new-binary", n.Binary)
	c.start(n.Binary, n)
	api := c.connect(client.Config{Username: "admin", Password: nodes.AdminPassword})
	q := get(api.Queue(t.Context(), "jobs"))(t)
	equal(t, "jobs and labels", []any{q.Ready, q.Labels}, []any{int64(2), []string{"order"}})
}

// A directory of the latest release needs no migration, but a lost cluster can use one.
func TestSystemDirectoryOfLatestReleaseIsMigrated(t *testing.T) {
	t.Parallel()
	data := unpackData(t, release.Latest, "bolt")
	c := data.newNode(t, todaysSource(t))
	c.migrate()
	c.openRestored(data).useRestored()
}

// These directories of 0.2 have a state that is older than their log.
func TestSystemDirectoriesWithOldStateAreMigrated(t *testing.T) {
	t.Parallel()
	for _, logStore := range []string{"wal", "bolt"} {
		t.Run(logStore, func(t *testing.T) {
			t.Parallel()
			c := newCluster(t, programWithClock(t, todaysSource(t)), 1, "--log-store="+logStore)
			dir := c.Nodes[0].DataDir
			must(t, os.Mkdir(dir, 0o700))
			output(t, tree, "tar", "-xzf", "cluster/testdata/recorded/schema-4-"+logStore+".tar.gz", "-C", dir)
			must(t, os.Remove(filepath.Join(dir, "recorded-hash"))) // not a file of the node
			c.requireRefusal()
			c.migrate()
			c.start(c.Binary, c.Nodes...)

			// The recording has no real password.
			reset := command(t, c.Binary, "auth", "reset-password", "admin", "--data-dir", dir, "--url", c.Nodes[0].URL())
			reset.Env = append(reset.Env, "FASTQUEUE_NEW_PASSWORD="+nodes.AdminPassword)
			outputOf(t, reset)
			api := c.connect(client.Config{Username: "admin", Password: nodes.AdminPassword})
			var names, bodies []string
			for q, err := range api.EachQueue(t.Context(), client.QueueFilter{}) {
				must(t, err)
				names = append(names, q.Name)
			}
			for m, err := range api.Peek(t.Context(), "jobs", client.Filter{State: "any"}) {
				must(t, err)
				bodies = append(bodies, m.Body)
			}
			slices.Sort(bodies)
			equal(t, "queues", names, []string{"empty", "jobs"})
			equal(t, "jobs", bodies, []string{"four", "later", "one", "three"})
			must(t, admin.New(api).SetRights(t.Context(), "ana", []string{"look *"})) // the user exists
		})
	}
}

// upgradeAndUse takes a running node of today that has not raised its level. It uses one stock
// before the rise, and the other one afterwards.
func (c *cluster) upgradeAndUse(data *recordedData) {
	c.waitLevel(fsm.MinLevel)
	c.requireContents("after the upgrade", data.Contents)
	c.recordedStock("logged", data.Handles["logged"]).use()

	before := c.contents()
	c.kill(c.Nodes...)
	c.shortenLevelDelay()
	c.start(c.Binary, c.Nodes...)
	c.waitLevel(fsm.MaxLevel)
	c.requireContents("after the level has risen", before)
	c.recordedStock("flushed", data.Handles["flushed"]).use()
}

// openRestored starts a new cluster that has recorded data, and returns its stock "flushed".
func (c *cluster) openRestored(data *recordedData) *stock {
	must(c.t, c.Open(c.t.Context()))
	equal(c.t, "level of a restored cluster", c.level(), fsm.MaxLevel)
	maps.DeleteFunc(data.Contents, func(fact string, _ bool) bool {
		return strings.HasPrefix(fact, "/v1/cluster/join-tokens ")
	})
	c.requireContents("after the restore", data.Contents)
	c.checkByteCounts()
	return c.recordedStock("flushed", data.Handles["flushed"])
}

// checkByteCounts waits until the cluster has counted the bytes of jobs from before level 4. Then
// "restore --check" compares the counts in a new backup with the jobs.
func (c *cluster) checkByteCounts() {
	t, api := c.t, c.admin()
	t.Helper()
	must(t, nodes.Until(t.Context(), nodes.Timeout, "all bytes are counted", func() error {
		quotas, err := admin.New(api).Quotas(t.Context())
		if err == nil && quotas.Counting {
			err = errors.New("the cluster is still counting")
		}
		return err
	}))
	order := get(api.Queue(t.Context(), stockPrefix+"flushed-order"))(t)
	if least := order.MessageCount * limits.JobOverhead; least == 0 || order.Bytes < least {
		t.Errorf("%s has %d jobs, but %d bytes", order.Name, order.MessageCount, order.Bytes)
	}
	backup := get(os.Create(filepath.Join(t.TempDir(), recordedBackup)))(t)
	must(t, admin.New(api).Backup(t.Context(), backup, false))
	must(t, backup.Close())
	c.runWithClock(c.Binary, "restore", backup.Name(), "--check")
}

// requireRefusal checks that the node does not start, names the latest release, and changes no file.
func (c *cluster) requireRefusal() {
	t, n := c.t, c.Nodes[0]
	t.Helper()
	before := filesOf(t, n.DataDir)
	must(t, n.Start())
	err := nodes.Until(t.Context(), nodes.Timeout, "serve ends", func() error {
		if !n.Process().Exited() {
			return errors.New("it is running")
		}
		return nil
	})
	printed := n.Process().Output()
	if err != nil || !strings.Contains(printed, "Nothing was changed") {
		t.Fatal("serve has not refused a directory of an older level")
	}
	code, advice := get(n.Process().Wait(t.Context()))(t), release.Versions[release.Latest]
	if code == 0 || !strings.Contains(printed, " "+advice+" ") {
		t.Errorf("serve has ended with code %d, and must fail with a text that names %s", code, advice)
	}
	requireFiles(t, "after serve has refused the directory", n.DataDir, before)
}

// migrate runs scripts/migrate, which must keep the old files.
func (c *cluster) migrate() {
	t, dir := c.t, c.Nodes[0].DataDir
	t.Helper()
	before := filesOf(t, dir)
	outputOf(t, c.migration())
	requireFiles(t, "after the migration", filepath.Join(dir, "old-data"), before)
}

// migration prepares scripts/migrate for the first node.
func (c *cluster) migration() *exec.Cmd {
	t, n, old := c.t, c.Nodes[0], release.Level6
	if releasedSince(c.origin, old) {
		old = c.origin
	}
	cmd := command(t, filepath.Join(tree, "scripts/migrate/run.sh"), n.DataDir, "--paused=false",
		"--old-binary", programWithClock(t, release.Source(t, old)), "--new-binary", c.Binary)
	cmd.Env = append(cmd.Env, n.Env...)
	return cmd
}

// runWithClock runs a program that must succeed, with the clock of the first node.
func (c *cluster) runWithClock(program string, args ...string) {
	c.t.Helper()
	cmd := command(c.t, program, args...)
	cmd.Env = append(cmd.Env, c.Nodes[0].Env...)
	outputOf(c.t, cmd)
}

// filesOf describes each file below a directory by its name and the hash of its content. It
// leaves out the empty lock files, which some recordings lack.
func filesOf(t *testing.T, dir string) facts {
	files := facts{}
	must(t, fs.WalkDir(os.DirFS(dir), ".", func(path string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() && entry.Name() != "LOCK" {
			files.add("%s %.6x", path, sha256.Sum256([]byte(readFile(t, dir, path))))
		}
		return err
	}))
	return files
}

// requireFiles ends the test unless a directory has exactly these files.
func requireFiles(t *testing.T, when, dir string, want facts) {
	t.Helper()
	if got := filesOf(t, dir); !maps.Equal(got, want) {
		t.Fatalf("%s, the files %q are lost, and %q are new", when, want.without(got), got.without(want))
	}
}
