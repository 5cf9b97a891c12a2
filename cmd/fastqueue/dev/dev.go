package dev

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/spf13/cobra"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/cluster"
	"github.com/fastqueue/fastqueue/cluster/transport"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/node"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/relay"
)

const (
	maxDevNodes  = 7
	devRestart   = time.Second      // pause before a restart
	devReady     = 60 * time.Second // limit until a node is ready
	devPoll      = 100 * time.Millisecond
	devStopLimit = 15 * time.Second // between SIGTERM and SIGKILL
)

// devCluster is the cluster of "fastqueue dev". Its nodes are child processes on loopback ports.
type devCluster struct {
	nodes     int
	port      int // HTTP port of the first node
	dataDir   string
	logLevel  string
	reserve   string // of disk space, for each node
	standby   bool   // a further process, whose number is nodes
	demo      bool
	chaos     bool
	duration  time.Duration // of the chaos
	token     string
	password  string
	key       string // for the libraries, which take no password
	out       *lineWriter
	processes sync.WaitGroup
	pids      [maxDevNodes + 1]atomic.Int64
	killed    [maxDevNodes + 1]atomic.Bool // on purpose, so the restart needs no message
	started   chan error                   // error of a node that ended before all were ready
	ready     atomic.Bool
	relay     relay.Embedded
}

func NewCommand() *cobra.Command {
	d := &devCluster{started: make(chan error, maxDevNodes+1)}
	c := &cobra.Command{
		Use:   "dev",
		Short: "Run a cluster on this machine for development",
		Long: `Run a cluster on this machine for development. Each node is a process that listens on loopback addresses.

To see what happens when a node fails, kill one: it restarts after a second. Ctrl-C stops all nodes.

It prints one export line for the libraries, curl and the other commands. The line stays valid after a restart, because
its API key and password are saved in your configuration directory, such as ~/.config/fastqueue.`,
		Example: `  fastqueue dev
  fastqueue dev --demo                   # with a small shop to look at in the console
  fastqueue dev --chaos                  # see that killed leaders lose no job
  fastqueue dev --standby                # with a standby, as for a second site
  fastqueue dev --data-dir ./dev-data    # keep the data
  fastqueue dev --postgres postgres://shop@127.0.0.1/shop   # with a relay for the outbox`,
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error { return d.run(c.Context()) },
	}
	c.Flags().IntVar(&d.nodes, "nodes", 3, "number of nodes, 1 to 7; use an odd number")
	c.Flags().IntVar(&d.port, "port", 9080, "HTTP port of the first node; each next node uses ports that are 100 higher")
	c.Flags().StringVar(&d.dataDir, "data-dir", "", "directory for the data (default: a temporary one, deleted at the end)")
	c.Flags().StringVar(&d.reserve, "disk-reserve", "", "disk space to keep free, as for \"fastqueue serve\"")
	c.Flags().BoolVar(&d.standby, "standby", false, "also run a standby, with the ports after those of the last node")
	c.Flags().BoolVar(&d.demo, "demo", false, "run a small shop with producers, workers and jobs that fail")
	c.Flags().BoolVar(&d.chaos, "chaos", false, "run jobs, kill the leader every few seconds, and count the lost jobs")
	c.Flags().DurationVar(&d.duration, "duration", time.Minute, "how long --chaos runs")
	d.relay.AddFlags(c.Flags(), "URL of a PostgreSQL database whose outbox is relayed to this cluster, including stops and cancels")
	cli.AddChoice(c.Flags(), &d.logLevel, "log-level", "error", "log level of the nodes", node.LogLevels()...)
	return c
}

func (d *devCluster) run(ctx context.Context) (err error) {
	if err := d.check(); err != nil {
		return cli.Usage(err)
	}
	if d.dataDir == "" {
		if d.dataDir, err = os.MkdirTemp("", "fastqueue-dev-"); err != nil {
			return fmt.Errorf("temporary directory: %w", err)
		}
		defer func() { err = errors.Join(err, os.RemoveAll(d.dataDir)) }()
	}
	if err := os.MkdirAll(d.dataDir, 0o700); err != nil {
		return fmt.Errorf("data directory: %w", err)
	}
	if d.token, err = node.Secret(cli.JoinTokenVariable, filepath.Join(d.dataDir, node.JoinTokenFile), transport.NewJoinToken); err != nil {
		return err
	}
	if err := d.loadCredentials(); err != nil {
		return err
	}
	d.out = &lineWriter{w: cli.BufferedStderr()}
	running, cancel := context.WithCancel(context.WithoutCancel(ctx)) // the nodes outlive the workers of a demo
	defer d.processes.Wait()
	defer cancel()
	for i := range d.all() {
		d.processes.Go(func() { d.keepRunning(running, i) })
	}
	if err := d.waitReady(ctx); err != nil {
		if ctx.Err() != nil {
			return nil
		}
		return err
	}
	if d.chaos {
		return cli.UnlessStopped(ctx, d.runChaos(ctx))
	}
	if err := d.greet(ctx); err != nil {
		return err
	}
	if d.relay.IsWanted() {
		api, err := d.connect()
		if err != nil {
			return err
		}
		defer d.relay.Start(api, hclog.New(&hclog.LoggerOptions{Name: "relay", Output: cli.BufferedStderr()}))()
	}
	if d.demo {
		return cli.UnlessStopped(ctx, d.runDemo(ctx))
	}
	<-ctx.Done()
	return nil
}

// check returns an error for invalid options, before any node starts.
func (d *devCluster) check() error {
	if d.nodes < 1 || d.nodes > maxDevNodes {
		return fmt.Errorf("--nodes %d: use 1 to %d", d.nodes, maxDevNodes)
	}
	if d.chaos && (d.demo || d.dataDir != "" || d.duration <= chaosKillPause) {
		return fmt.Errorf("--chaos needs a cluster of its own: use it without --demo and --data-dir, and with a --duration above %s", chaosKillPause)
	}
	if d.chaos && d.relay.IsWanted() {
		return errors.New("--chaos needs a cluster of its own: use it without --postgres")
	}
	if err := d.relay.Check(); err != nil {
		return err
	}
	if _, err := node.ParseDiskReserve(d.reserve); err != nil {
		return fmt.Errorf("--disk-reserve: %w", err)
	}
	if last := d.port + (d.all()-1)*node.PortStep + 1; d.port < 1 || last > 65_535 {
		return fmt.Errorf("--port %d: %d nodes need ports up to %d, and the highest port is 65535", d.port, d.all(), last)
	}
	for i := range d.all() {
		for _, address := range []string{d.http(i), d.cluster(i)} {
			l, err := net.Listen("tcp", address)
			if err != nil {
				return fmt.Errorf("%s is in use (%w): stop the process that listens there, or choose other ports with --port", address, err)
			}
			if err := l.Close(); err != nil {
				return fmt.Errorf("close probe of %s: %w", address, err)
			}
		}
	}
	if err := node.CheckGivenSecrets(); err != nil {
		return err
	}
	return d.checkDirectory()
}

// checkDirectory returns an error for a directory of something else, or of more nodes: those that
// start might not be a quorum.
func (d *devCluster) checkDirectory() error {
	if d.dataDir == "" {
		return nil
	}
	if err := node.CheckDataDir(d.dataDir); err != nil {
		return err
	}
	for i := range d.all() { // before any of them starts and writes
		if err := cluster.CheckDirectory(filepath.Join(d.dataDir, d.name(i))); err != nil {
			return err
		}
	}
	if cli.FileExists(filepath.Join(d.dataDir, "node.json")) {
		return fmt.Errorf("--data-dir %s is the directory of a single node: use it with \"fastqueue serve\", or choose another one", d.dataDir)
	}
	for i := maxDevNodes; i > d.nodes; i-- {
		if cli.FileExists(filepath.Join(d.dataDir, voterName(i-1))) {
			return fmt.Errorf("--data-dir %s has the data of %d nodes: use --nodes %d", d.dataDir, i, i)
		}
	}
	return nil
}

func (d *devCluster) http(i int) string { return fmt.Sprintf("127.0.0.1:%d", d.port+i*node.PortStep) }
func (d *devCluster) cluster(i int) string {
	return fmt.Sprintf("127.0.0.1:%d", d.port+i*node.PortStep+1)
}

// connect returns a client of the admin that outlasts elections.
func (d *devCluster) connect() (*client.Client, error) {
	return client.New(client.Config{URLs: d.urls(), Username: cli.AdminName, Password: d.password, RetryTimeout: devReady, APIDefaults: true})
}

func (d *devCluster) urls() (urls []string) {
	for i := range d.nodes {
		urls = append(urls, "http://"+d.http(i))
	}
	return urls
}

// all returns the number of processes.
func (d *devCluster) all() int {
	if d.standby {
		return d.nodes + 1
	}
	return d.nodes
}

func (d *devCluster) name(i int) string {
	if i == d.nodes {
		return "s1"
	}
	return voterName(i)
}

func voterName(i int) string { return fmt.Sprintf("node%d", i+1) }

// isReady reports whether a voter is ready, or the standby has caught up. Being a standby is then its only reason not to be ready.
func (d *devCluster) isReady(ctx context.Context, i int) bool {
	says := cli.Readiness(ctx, "http://"+d.http(i), nil)
	return says == cli.IsReady || strings.Contains(says, `["`+cluster.StandbyText+`"]`)
}

// waitReady returns when all nodes are ready.
func (d *devCluster) waitReady(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, devReady)
	defer cancel()
	ticker := time.NewTicker(devPoll)
	defer ticker.Stop()
	for i := 0; i < d.all(); {
		if d.isReady(ctx, i) {
			i++
			continue
		}
		select {
		case <-ticker.C:
		case err := <-d.started:
			return err
		case <-ctx.Done():
			return fmt.Errorf("%s is not ready after %s: see its messages above", d.name(i), devReady)
		}
	}
	d.ready.Store(true)
	return nil
}
