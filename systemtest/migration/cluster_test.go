//go:build system

package migration

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/systemtest/harness"
	"github.com/fastqueue/fastqueue/systemtest/release"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

const (
	repository = "../.."
	dataDir    = "/var/lib/fastqueue" // in the guide
	script     = "scripts/migrate/run.sh"
	serve      = "fastqueue serve --data-dir " + dataDir + " $FLAGS"
)

func TestMain(m *testing.M) { harness.Main(m) }

var must = harness.Must

// cluster begins with nodes of 0.1, which generate their own secrets.
type cluster struct {
	*nodes.Cluster
	t               *testing.T
	token, password string
}

func startOld(t *testing.T, size int, logStore string) *cluster {
	program := release.Program(t, release.Schema2)
	all := harness.NewNodes(t, program, size, "--log-store", logStore, "--disk-reserve", "10MiB")
	c := &cluster{Cluster: all, t: t}
	first := c.Nodes[0]
	c.runOld(first, first.DataDir, "serve")
	must(t, first.WaitReady(t.Context()))
	c.token, c.password = c.read(first.DataDir, "join-token"), c.read(first.DataDir, "admin-password")
	for _, n := range c.Nodes[1:] {
		c.runOld(n, n.DataDir, "join", first.Peer, "--token", c.token)
	}
	for _, n := range c.Nodes[1:] {
		must(t, n.Process().WaitOutput(t.Context(), "joined"))
	}
	return c
}

func (c *cluster) read(path ...string) string {
	b, err := os.ReadFile(filepath.Join(path...))
	must(c.t, err)
	return strings.TrimSpace(string(b))
}

func flagsOf(n *nodes.Node) []string {
	return append([]string{"--node-name", n.Name, "--http-addr", n.HTTP, "--cluster-addr", n.Peer}, n.Flags...)
}

func (c *cluster) runOld(n *nodes.Node, dir string, args ...string) {
	must(c.t, n.StartCommand(exec.Command(c.Binary, append(append(args, "--data-dir", dir), flagsOf(n)...)...)))
}

// guide returns the only command of the migration in docs/upgrading.md that matches a pattern.
func (c *cluster) guide(pattern string) string {
	_, text, _ := strings.Cut(c.read(repository, "docs/upgrading.md"), "## Migrate a data directory")
	found := regexp.MustCompile(`(?m)^ *(`+pattern+`)$`).FindAllStringSubmatch(text, -1)
	if len(found) != 1 {
		c.t.Fatalf("the guide has %d commands like %s", len(found), pattern)
	}
	return found[0][1]
}

// command returns a command line for the machine of a node.
func (c *cluster) command(n *nodes.Node, line string) *exec.Cmd {
	cmd := exec.Command("bash", "-c", strings.ReplaceAll(line, dataDir, n.DataDir))
	cmd.Dir = repository
	cmd.Env = append(os.Environ(), "PATH="+filepath.Dir(harness.Program(c.t))+":"+os.Getenv("PATH"), "FLAGS="+strings.Join(flagsOf(n), " "), "FASTQUEUE_CONFIG="+os.DevNull)
	return cmd
}

// run runs a command line, and checks its exit code and a part of its output.
func (c *cluster) run(n *nodes.Node, line string, code int, want string) string {
	c.t.Helper()
	cmd := c.command(n, line)
	out, err := cmd.CombinedOutput()
	if cmd.ProcessState.ExitCode() != code || !strings.Contains(string(out), want) {
		c.t.Fatalf("on %s, %s\nshould exit with %d and print %q: %v\n%s", n.Name, line, code, want, err, out)
	}
	return strings.TrimSpace(string(out))
}

// rejects is run for a command that must change nothing in the directory of the node.
func (c *cluster) rejects(n *nodes.Node, line string, code int, want string) {
	c.t.Helper()
	before := c.files(n.DataDir)
	c.run(n, line, code, want)
	if !maps.Equal(before, c.files(n.DataDir)) {
		c.t.Fatalf("%s has changed the directory of %s", line, n.Name)
	}
}

// files returns the content of everything below a directory.
func (c *cluster) files(dir string) map[string]string {
	files := map[string]string{}
	must(c.t, fs.WalkDir(os.DirFS(dir), ".", func(path string, e fs.DirEntry, err error) error {
		var b []byte
		if err == nil && !e.IsDir() {
			b, err = os.ReadFile(filepath.Join(dir, path))
		}
		files[path] = string(b)
		return err
	}))
	return files
}

func (c *cluster) position(n *nodes.Node) string {
	printed := c.run(n, c.guide(script+" --position .*"), 0, n.Name+"-")
	return printed[strings.LastIndex(printed, "\n")+1:] // the first run also says what it builds
}

// migration returns the command of the guide with other positions.
func (c *cluster) migration(positions ...string) string {
	return regexp.MustCompile(`( n\d-\S+)+`).ReplaceAllString(c.guide(script+` \S+ n1-.*`), " "+strings.Join(positions, " "))
}

// migrate runs the commands of the guide on all nodes, and returns the migrated node.
func (c *cluster) migrate() (migrated *nodes.Node) {
	var positions []string
	for _, n := range c.Nodes {
		positions = append(positions, c.position(n))
	}
	for _, n := range c.Nodes {
		before := c.files(n.DataDir)
		out, err := c.command(n, c.migration(positions...)).CombinedOutput()
		kept := n.DataDir
		switch {
		case err == nil && migrated == nil:
			migrated, kept = n, filepath.Join(n.DataDir, "old-5412592")
		case !strings.Contains(string(out), "run this command on that node") || err == nil:
			c.t.Fatalf("migration of %s: %v\n%s", n.Name, err, out)
		}
		if !maps.Equal(before, c.files(kept)) {
			c.t.Fatalf("%s does not have the old files", kept)
		}
	}
	if migrated == nil {
		c.t.Fatalf("no node accepts the positions %s", positions)
	}
	return migrated
}

// serve starts a migrated node, and ends its pause.
func (c *cluster) serve(n *nodes.Node) {
	must(c.t, n.StartCommand(c.command(n, "exec "+serve)))
	must(c.t, n.WaitReady(c.t.Context()))
	c.asAdmin(n, "fastqueue cluster resume", "")
}

// asAdmin runs a command line that must succeed with the login of the admin.
func (c *cluster) asAdmin(n *nodes.Node, line, want string) {
	c.t.Helper()
	login := fmt.Sprintf("XDG_CONFIG_HOME=%s FASTQUEUE_URL=%s FASTQUEUE_USERNAME=admin FASTQUEUE_PASSWORD=%s ", c.Dir, n.URL(), c.password)
	c.run(n, login+line, 0, want)
}

// restart starts the migrated node, and lets the others join it with empty directories.
func (c *cluster) restart(migrated *nodes.Node) {
	c.serve(migrated)
	must(c.t, os.WriteFile(filepath.Join(c.Dir, "join-token"), []byte(c.read(migrated.DataDir, "join-token")), 0o600))
	for _, n := range c.Others(migrated) {
		must(c.t, os.Rename(n.DataDir, n.DataDir+".old"))
		join := c.command(n, "exec fastqueue join "+migrated.Peer+" --token-file join-token --data-dir "+dataDir+" $FLAGS")
		join.Dir = c.Dir
		must(c.t, n.StartCommand(join))
	}
	for _, n := range c.Others(migrated) {
		must(c.t, errors.Join(n.Process().WaitOutput(c.t.Context(), "joined"), n.WaitReady(c.t.Context())))
	}
	c.asAdmin(migrated, "fastqueue cluster status --wait", "3 of 3 voters up")
}
