//go:build system

package libraries

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/admin"
	"github.com/fastqueue/fastqueue/systemtest/harness"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

// repository is the root of the working tree.
var repository string

func TestMain(m *testing.M) {
	var err error
	if repository, err = nodes.Repository(context.Background()); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	harness.Main(m)
}

// command prepares a program that sees none of the developer's settings for FastQueue, OpenTelemetry and module paths.
func command(dir string, line ...string) *exec.Cmd {
	cmd := exec.Command(line[0], line[1:]...)
	cmd.Dir = dir
	cmd.Env = slices.DeleteFunc(cmd.Environ(), func(entry string) bool {
		return slices.ContainsFunc([]string{"FASTQUEUE_", "OTEL_", "PYTHONPATH=", "NODE_PATH="}, func(p string) bool { return strings.HasPrefix(entry, p) })
	})
	cmd.Env = append(cmd.Env, "FASTQUEUE_CONFIG="+os.DevNull)
	return cmd
}

// run runs a tool that must succeed, and returns its output.
func run(t *testing.T, dir string, line ...string) string {
	t.Helper()
	out, err := command(dir, line...).CombinedOutput()
	if err != nil {
		t.Fatalf("%q: %v\n%s", line, err, out)
	}
	return strings.TrimSpace(string(out))
}

// cluster is a cluster of real processes.
type cluster struct {
	*nodes.Cluster
	admin *client.Client
	key   string // can only send to and receive from the queues of startCluster, if it has any
}

func startCluster(t *testing.T, binary string, size int, queues ...string) *cluster {
	t.Helper()
	c := harness.StartNodes(t, binary, size, "--disk-reserve=64MiB")
	var rights []string
	for _, queue := range queues {
		rights = append(rights, "send "+queue, "receive "+queue)
		must(t, c.CreateQueue(t.Context(), queue, client.QueueSettings{}))
	}
	if len(queues) == 0 {
		rights = []string{"manage *"}
	}
	asAdmin := harness.AdminClient(t, c)
	key, err := admin.New(asAdmin).CreateAPIKey(t.Context(), "application", rights, 0)
	must(t, err)
	return &cluster{c, asAdmin, key.Key}
}

// lead makes a node the leader.
func (c *cluster) lead(t *testing.T, n *nodes.Node) {
	t.Helper()
	must(t, nodes.Until(t.Context(), nodes.CatchUpTimeout, n.Name+" leads", func() error {
		leader, err := c.WaitLeader(t.Context())
		if err != nil || leader == n {
			return err
		}
		_, err = admin.New(c.admin).TransferLeadership(t.Context(), n.Name)
		return fmt.Errorf("%s led, and the transfer returned %v", leader.Name, err)
	}))
}

// killLeader kills the leader while writes wait for its followers. These store them afterwards, but the leader confirms none.
func (c *cluster) killLeader(t *testing.T, leader *nodes.Node) {
	t.Helper()
	for _, n := range c.Others(leader) {
		must(t, n.Pause())
	}
	nodes.Pause(t.Context(), 200*time.Millisecond)
	must(t, leader.Kill())
	for _, n := range c.Others(leader) {
		must(t, n.Resume())
	}
}

// restart starts a killed node again.
func (c *cluster) restart(t *testing.T, n *nodes.Node) {
	t.Helper()
	must(t, n.Start())
	must(t, n.WaitReady(t.Context()))
}

// messages returns the messages of a queue that match a filter.
func (c *cluster) messages(t *testing.T, queue string, f client.Filter) (all []client.Peeked) {
	t.Helper()
	for m, err := range c.admin.Peek(t.Context(), queue, f) {
		must(t, err)
		all = append(all, m)
	}
	return all
}

// start starts a user's program with the addresses of all nodes and the API key. It and its children end with the test.
func (c *cluster) start(t *testing.T, dir string, line ...string) *nodes.Process {
	t.Helper()
	cmd := command(dir, line...)
	cmd.Env = append(cmd.Env, "FASTQUEUE_URL="+strings.Join(c.URLs(0), ","), "FASTQUEUE_API_KEY="+c.key)
	cmd.SysProcAttr = cmp.Or(nodes.DiesWithParent(), &syscall.SysProcAttr{})
	cmd.SysProcAttr.Setpgid = true
	p, err := nodes.StartProcess(strings.Join(line, " "), cmd, filepath.Join(t.TempDir(), "output"), nil)
	must(t, err)
	t.Cleanup(func() {
		if !p.Exited() {
			must(t, syscall.Kill(-p.PID(), syscall.SIGKILL))
		}
		if t.Failed() {
			t.Logf("%s printed:\n%s", p.Name, p.LastOutput())
		}
	})
	return p
}

// finish waits until a program exits with 0, and returns its output.
func finish(t *testing.T, p *nodes.Process) string {
	t.Helper()
	code, err := p.Wait(t.Context())
	must(t, err)
	if code != 0 {
		t.Fatalf("%s: %s", p.Name, p.Result())
	}
	return strings.TrimSpace(p.Output())
}

// stop ends a program with SIGTERM.
func stop(t *testing.T, p *nodes.Process) {
	t.Helper()
	must(t, p.Signal(syscall.SIGTERM))
	finish(t, p)
}

var must = harness.Must
