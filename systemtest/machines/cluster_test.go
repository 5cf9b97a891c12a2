//go:build system

package machines

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/admin"
	"github.com/fastqueue/fastqueue/systemtest/harness"
	"github.com/fastqueue/fastqueue/systemtest/sandbox"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
	"github.com/fastqueue/fastqueue/systemtest/traffic"
)

func TestMain(m *testing.M) { harness.Main(m) }

var must = harness.Must

const (
	healthy = "Healthy. 3 of 3 voters up. You can lose 1 node."
	queue   = "jobs"
)

// cluster has a node on each machine. Its shell is logged in as the admin.
type cluster struct {
	network
	t         testing.TB
	serve     string              // the guide's command for n1
	variables map[string][]string // more environment variables for a machine
	running   map[string]*nodes.Process
	exports   string // the guide's line with the addresses and the authority
	apiKey    string
}

// startCluster runs the commands of "Start three nodes" in docs/production.md.
func startCluster(t testing.TB, variables map[string][]string) *cluster {
	t.Helper()
	blocks := harness.BlocksOf(t, "docs/production.md#Start three nodes")
	if len(blocks) != 3 {
		t.Fatalf("the guide has %d blocks of commands, want 3", len(blocks))
	}
	createToken, serve, logIn := blocks[0].Text, blocks[1].Text, blocks[2].Text
	c := &cluster{network: startNetwork(sandbox.NewShell(t)), t: t, serve: serve, variables: variables,
		running: map[string]*nodes.Process{}}
	for _, block := range harness.BlocksOf(t, "docs/security.md#Encrypt the API") {
		if strings.HasPrefix(block.Text, "openssl req") {
			c.shell.Run(block.Text)
		}
	}
	c.shell.Run(createToken)
	t.Cleanup(c.stop)
	for _, name := range names {
		c.shell.Run(fmt.Sprintf("mkdir %s && cp token tls.pem tls.key %[1]s", name))
		c.start(name)
	}
	harness.EventuallyWithin(t, nodes.CatchUpTimeout, "n1 writes the password", func() error {
		_, err := os.Stat(filepath.Join(c.shell.Dir, "n1", harness.DefaultDataDir, harness.AdminPasswordFile))
		return err
	})
	c.shell.Run("cp n1/fastqueue-data/admin-password .\n" + logIn)
	c.exports, _, _ = strings.Cut(logIn, "\n")
	c.awaitHealth()
	c.admin("fastqueue queue create " + queue)
	c.apiKey = c.admin("fastqueue auth api-key create program --can 'manage *'")
	return c
}

// start runs the guide's command on a machine.
func (c *cluster) start(name string) {
	c.t.Helper()
	serve := strings.NewReplacer("-http n1:", "-http "+name+":", "-cluster n1:", "-cluster "+name+":").Replace(c.serve)
	cmd := c.shell.Command(context.Background(), on(name, serve))
	cmd.Env = append(cmd.Env, c.variables[name]...)
	process, err := nodes.StartProcess(name, cmd, filepath.Join(c.shell.Dir, name+".log"), nil)
	must(c.t, err)
	c.running[name] = process
}

func (c *cluster) kill(name string) {
	c.t.Helper()
	must(c.t, c.running[name].Kill())
	delete(c.running, name)
}

// stop ends all nodes, of which none may have exited by itself.
func (c *cluster) stop() {
	for name, process := range c.running {
		if process.Exited() {
			c.t.Errorf("%s has exited: %s", name, process.Result())
		}
		c.kill(name)
		if c.t.Failed() {
			c.t.Logf("---- the end of %s's output\n%s", name, process.LastOutput())
		}
	}
}

// admin runs commands that must succeed, with the addresses of all nodes.
func (c *cluster) admin(commands string) string {
	c.t.Helper()
	return c.shell.Run(c.exports + "\n" + commands)
}

// config returns the settings of a program that knows these nodes, and begins with the first.
func (c *cluster) config(names ...string) client.Config {
	var urls []string
	for _, name := range names {
		urls = append(urls, "https://"+name+":9080")
	}
	return traffic.Config(c.t, filepath.Join(c.shell.Dir, "ca.pem"), c.apiKey, urls...)
}

// status returns the cluster as one node sees it.
func (c *cluster) status(name string) (status admin.Cluster, err error) {
	out, err := c.shell.Try(c.exports + "\nfastqueue cluster status --output json --url https://" + name + ":9080")
	if out == "" {
		return status, err
	}
	return status, json.Unmarshal([]byte(out), &status) // An unhealthy cluster gives an exit code, too.
}

// await waits until the status of each of these nodes meets a condition.
func (c *cluster) await(what string, condition func(admin.Cluster) bool, names ...string) {
	c.t.Helper()
	harness.EventuallyWithin(c.t, nodes.CatchUpTimeout, what, func() error {
		for _, name := range names {
			if status, err := c.status(name); err != nil || !condition(status) {
				time.Sleep(250 * time.Millisecond) // spares the CPUs
				return fmt.Errorf("%s has the leader %q, and says %q (%v)", name, status.Leader, status.Summary, err)
			}
		}
		return nil
	})
}

func (c *cluster) awaitHealth() {
	c.t.Helper()
	c.await("the cluster is healthy", func(s admin.Cluster) bool { return strings.HasPrefix(s.Summary, healthy) }, names...)
}

// lead makes a node the leader of a healthy cluster.
func (c *cluster) lead(name string) {
	c.t.Helper()
	c.awaitHealth()
	if status, err := c.status(name); err != nil || status.Leader != name {
		c.admin("fastqueue cluster transfer " + name)
	}
	c.await(name+" leads", func(s admin.Cluster) bool { return s.Leader == name }, names...)
}

// awaitWrite waits until a node confirms a send.
func (c *cluster) awaitWrite(name string) {
	c.t.Helper()
	config := c.config(name)
	harness.Eventually(c.t, name+" confirms a write", func() error { return traffic.Post(c.t.Context(), config, queue, "probe") })
}
