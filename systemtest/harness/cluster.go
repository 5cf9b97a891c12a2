package harness

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/fixture"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

const AdminPassword = nodes.AdminPassword

func Environment() []string { return nodes.Environment() }

// Cluster is a cluster of real processes for a test, which fails where the cluster does.
type Cluster struct {
	*nodes.Cluster
	T       *testing.T
	Members []*Node
	Env     []string // additional variables for Run
}

// Node is one of its nodes.
type Node struct {
	*nodes.Node
	Cluster *Cluster
}

// StartCluster starts n nodes: the first founds the cluster, the others join it. It returns when
// all of them are voters.
func StartCluster(t *testing.T, n int, flags ...string) *Cluster {
	t.Helper()
	return StartClusterOf(t, Program(t), n, flags...)
}

func StartClusterOf(t *testing.T, binary string, n int, flags ...string) *Cluster {
	t.Helper()
	c := NewCluster(t, binary, n, flags...)
	Must(t, c.Open(t.Context()))
	return c
}

// StartPeers starts n nodes with one and the same command, which names all of them.
func StartPeers(t *testing.T, n int) *Cluster {
	t.Helper()
	c := NewCluster(t, Program(t), n)
	Must(t, c.OpenPeers(t.Context()))
	return c
}

// NewCluster prepares n nodes, which are not started.
func NewCluster(t *testing.T, binary string, n int, flags ...string) *Cluster {
	t.Helper()
	real := NewNodes(t, binary, n, flags...)
	c := &Cluster{Cluster: real, T: t}
	for _, node := range real.Nodes {
		Must(t, real.ConnectTo(node))
		c.Members = append(c.Members, &Node{node, c})
	}
	return c
}

func (n *Node) MustStart() {
	n.Cluster.T.Helper()
	Must(n.Cluster.T, n.Start())
}

// CurrentProcess is the node's present process.
func (n *Node) CurrentProcess() *Process { return &Process{n.Process(), n.Cluster.T} }

func (n *Node) MustKill() {
	n.Cluster.T.Helper()
	Must(n.Cluster.T, n.Kill())
}

// MustTerminate asks the node to stop, as a supervisor does.
func (n *Node) MustTerminate() {
	n.Cluster.T.Helper()
	Must(n.Cluster.T, n.Terminate())
}

// Wait waits for the end of the node's process and returns its exit code, -1 for a signal.
func (n *Node) Wait() int {
	n.Cluster.T.Helper()
	return n.CurrentProcess().MustWait()
}

func (n *Node) MustWaitReady() {
	n.Cluster.T.Helper()
	Must(n.Cluster.T, n.WaitReady(n.Cluster.T.Context()))
}

func (n *Node) MustWaitUnready() {
	n.Cluster.T.Helper()
	Must(n.Cluster.T, n.WaitUnready(n.Cluster.T.Context()))
}

// Metric returns a metric without labels, of a node with --metrics-open.
func (n *Node) Metric(name string) int {
	n.Cluster.T.Helper()
	_, page, err := n.Get("/metrics")
	Must(n.Cluster.T, err)
	value, err := strconv.ParseFloat(strings.TrimSpace(strings.TrimPrefix(Line(page, name), name)), 64)
	Must(n.Cluster.T, err)
	return int(value)
}

// Client returns a client that knows all nodes and prefers the i-th, modulo their number.
func (c *Cluster) Client(i int) *client.Client {
	return c.MustNewClient(client.Config{URLs: c.URLs(i), Token: c.Token()})
}

func (c *Cluster) MustNewClient(config client.Config) *client.Client {
	cl, err := c.NewClient(config)
	Must(c.T, err)
	return cl
}

// MustCreateQueue creates a queue with the largest maximum length.
func (c *Cluster) MustCreateQueue(name string, visibility time.Duration) {
	c.T.Helper()
	Must(c.T, c.CreateQueue(c.T.Context(), name, client.QueueSettings{VisibilityTimeout: int64(visibility.Seconds())}))
}

// MustWaitLeader waits until a majority of the nodes has the same leader, and returns it.
func (c *Cluster) MustWaitLeader() *Node {
	c.T.Helper()
	leader, err := c.WaitLeader(c.T.Context())
	Must(c.T, err)
	return c.Members[slices.Index(c.Nodes, leader)]
}

// MustWaitVoters waits until every running node counts n members, all of them voters.
func (c *Cluster) MustWaitVoters(n int) {
	c.T.Helper()
	Must(c.T, c.WaitVoters(c.T.Context(), n))
}

// OtherMembers returns the nodes other than the given one.
func (c *Cluster) OtherMembers(than *Node) []*Node {
	var rest []*Node
	for _, n := range c.Members {
		if n != than {
			rest = append(rest, n)
		}
	}
	return rest
}

// Run runs a command as the admin, with the addresses of all nodes.
func (c *Cluster) Run(stdin string, args ...string) (stdout, stderr string, code int) {
	c.T.Helper()
	var urls []string
	for _, n := range c.Members {
		urls = append(urls, n.URL())
	}
	environment := fixture.HomeEnv(c.T.TempDir(), "FASTQUEUE_URL="+strings.Join(urls, ","), "FASTQUEUE_TOKEN="+c.Token())
	return RunProgram(c.T, c.Binary, append(environment, c.Env...), stdin, args...)
}

// RunProgram runs a program to its end.
func RunProgram(t *testing.T, binary string, environment []string, stdin string, args ...string) (stdout, stderr string, code int) {
	t.Helper()
	var out, errs bytes.Buffer
	cmd := exec.CommandContext(t.Context(), binary, args...)
	cmd.Env = append(os.Environ(), environment...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = strings.NewReader(stdin), &out, &errs
	cmd.SysProcAttr = nodes.DiesWithParent()
	err := cmd.Run()
	if _, ended := errors.AsType[*exec.ExitError](err); err != nil && !ended {
		t.Fatalf("%q: %v", args, err)
	}
	return out.String(), errs.String(), cmd.ProcessState.ExitCode()
}

// MustRun runs a command that must succeed, and returns its output.
func (c *Cluster) MustRun(args ...string) string {
	c.T.Helper()
	stdout, stderr, code := c.Run("", args...)
	if code != 0 {
		c.T.Fatalf("%q ended with code %d:\n%s%s", args, code, stdout, stderr)
	}
	return stdout
}

// StatusSays waits until the output of "cluster status" begins with a text.
func (c *Cluster) StatusSays(beginning string) (table string) {
	c.T.Helper()
	Eventually(c.T, "status begins with "+beginning, func() error {
		if table = c.MustRun("cluster", "status"); !strings.HasPrefix(table, beginning) {
			return fmt.Errorf("status:\n%s", table)
		}
		return nil
	})
	return table
}

// Line returns the line of a table that begins with a word.
func Line(table, word string) string {
	for l := range strings.Lines(table) {
		if strings.HasPrefix(l, word+" ") {
			return l
		}
	}
	return ""
}

// WaitDown waits until a node notices that another one does not respond.
func (c *Cluster) WaitDown(at, down *Node) {
	c.T.Helper()
	Eventually(c.T, down.Name+" is down", func() error {
		v, err := at.View(c.T.Context())
		if err != nil {
			return err
		}
		for _, m := range v.Members {
			if m.Name == down.Name && m.Up {
				return errors.New("still up")
			}
		}
		return nil
	})
}
