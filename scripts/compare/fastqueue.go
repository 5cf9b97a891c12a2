package main

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/fastqueue/fastqueue/client"
)

// fastQueue is a cluster of FastQueue.
type fastQueue struct {
	ports     *ports
	program   string
	logStore  string
	producers map[string][]string // the command for each library
	size      int                 // number of nodes
	roundTrip time.Duration       // that a proxy adds between the nodes, or 0
	oneSlow   bool                // only in front of the last node, which then does not lead
	profiled  bool                // nodes write CPU profiles

	dir     string
	env     []string
	urls    []string    // API addresses
	cluster []string    // listen addresses for other nodes
	peers   []string    // the addresses that other nodes use
	proxy   *delayProxy // nil without roundTrip
	running []*process
	admin   *client.Client
	key     string // API key for all connections
	queues  []string
}

func (f *fastQueue) processes() []*process { return f.running }

func (f *fastQueue) stop() {
	killAll(f.running)
	f.running = nil
	if f.proxy != nil {
		f.proxy.stop()
		f.proxy = nil
	}
}

func (f *fastQueue) start(ctx context.Context, dir string) error {
	found, err := f.ports.free(2 * f.size)
	if err != nil {
		return err
	}
	f.dir, f.urls, f.cluster, f.queues = dir, nil, nil, nil
	for i := range f.size {
		f.urls = append(f.urls, "http://"+loopback(found[2*i]))
		f.cluster = append(f.cluster, loopback(found[2*i+1]))
	}
	f.peers = f.cluster
	if f.roundTrip > 0 {
		if f.proxy, err = startDelayProxy(ctx, filepath.Join(dir, "proxy"), f.ports, f.roundTrip, f.cluster); err != nil {
			return err
		}
		if f.peers = f.proxy.addresses; f.oneSlow {
			f.peers = slices.Concat(f.cluster[:f.size-1], f.peers[f.size-1:])
		}
	}
	password := rand.Text()
	f.env = []string{"FASTQUEUE_ADMIN_PASSWORD=" + password, "FASTQUEUE_JOIN_TOKEN=" + rand.Text() + rand.Text()}
	config := client.Config{URLs: f.urls, Username: "admin", Password: password}
	setIfKnown(&config, "APIDefaults", true)
	if f.admin, err = client.New(config); err != nil {
		return err
	}
	if err := f.serve(ctx); err != nil {
		return err
	}
	if leader, err := f.leader(ctx); f.oneSlow && (err != nil || leader == f.size-1) {
		if _, err := adminOf(f.admin).TransferLeadership(ctx, fastQueueName(0)); err != nil {
			return err
		}
	}
	key, err := adminOf(f.admin).CreateAPIKey(ctx, "compare", []string{"manage *"}, 0)
	f.key = key.Key
	if err == nil && f.proxy != nil {
		sleepUntil(ctx, time.Now().Add(settleTime))
	}
	return err
}

// serve starts the nodes and waits until all are ready. It keeps existing data.
func (f *fastQueue) serve(ctx context.Context) error {
	f.running = nil
	for i := range f.size {
		dir := filepath.Join(f.dir, strconv.Itoa(i))
		args := []string{"serve", "--node-name", fastQueueName(i), "--data-dir", filepath.Join(dir, "data"),
			"--http-addr", strings.TrimPrefix(f.urls[i], "http://"), "--cluster-addr", f.cluster[i],
			"--advertise-cluster", f.peers[i], "--peers", strings.Join(f.peers, ","),
			"--log-store", f.logStore, "--log-level", "error", "--drain-time", "0s"}
		if f.profiled {
			args = append(args, "--cpu-profile", f.profileOf(i))
		}
		p, err := startProcess(dir, f.env, f.program, args...)
		if err != nil {
			return err
		}
		f.running = append(f.running, p)
	}
	return await(ctx, "FastQueue", f.running, f.ready)
}

func fastQueueName(node int) string { return "node" + strconv.Itoa(node) }

func (f *fastQueue) ready(ctx context.Context) error {
	c, err := adminOf(f.admin).ClusterNow(ctx)
	if err != nil {
		return err
	}
	isReady := len(c.Members) == f.size
	for _, m := range c.Members { // the name of their type differs in the client of a base
		isReady = isReady && m.Ready
	}
	if !isReady {
		return errors.New(c.Summary)
	}
	return nil
}

// restart stops the nodes with SIGTERM and starts them with the same data.
func (f *fastQueue) restart(ctx context.Context) error {
	if err := f.terminate(ctx); err != nil {
		return err
	}
	return f.serve(ctx)
}

func (f *fastQueue) terminate(ctx context.Context) (failed error) {
	for _, p := range f.running {
		failed = errors.Join(failed, p.terminate(ctx))
	}
	return failed
}

// profileOf returns the path of a node's CPU profile.
func (f *fastQueue) profileOf(node int) string {
	return filepath.Join(f.dir, strconv.Itoa(node), "cpu-profile")
}

func (f *fastQueue) newQueue(ctx context.Context, s shape) (leader int, err error) {
	for _, queue := range f.queues {
		if err := f.admin.DeleteQueue(ctx, queue); err != nil {
			return 0, err
		}
	}
	if s.count > 0 {
		return f.newAppQueues(ctx, s)
	}
	settings := client.QueueSettings{MaxLength: 100_000_000, DeduplicationWindow: int64(s.keyWindow.Seconds()), MaxFinished: s.maxFinished()}
	f.queues = make([]string, max(1, s.queues))
	for i := range f.queues {
		f.queues[i] = rand.Text()
		if _, err := f.admin.CreateQueue(ctx, f.queues[i], settings); err != nil {
			return 0, err
		}
	}
	return f.leader(ctx)
}

func (f *fastQueue) leader(ctx context.Context) (node int, err error) {
	c, err := adminOf(f.admin).ClusterNow(ctx)
	if err != nil {
		return 0, err
	}
	return strconv.Atoi(strings.TrimPrefix(c.Leader, "node"))
}

func (f *fastQueue) connect(ctx context.Context, node int, s shape, number int) (connection, error) {
	c, err := client.New(client.Config{URLs: []string{f.urls[node]}, APIKey: f.key})
	if err != nil {
		return nil, err
	}
	plain, err := client.New(client.Config{URLs: []string{f.urls[node]}, APIKey: f.key, Transport: &http.Transport{}})
	if err != nil {
		return nil, err
	}
	share := newQueueShare(f.queues, number, s.clients)
	if s.count > 0 {
		share.served, share.skew = f.queues, newSkew(len(f.queues))
	}
	_, err = c.Queue(ctx, f.queues[0]) // the client connects with its first request
	env := []string{"FASTQUEUE_URL=" + f.urls[node], "FASTQUEUE_API_KEY=" + f.key}
	return &fastQueueConnection{client: c, plain: plain, shape: s, program: f.program, env: env, number: number, queueShare: share}, err
}

// logIndex returns how many log entries the cluster has applied.
func (f *fastQueue) logIndex(ctx context.Context) (index uint64, err error) {
	c, err := adminOf(f.admin).ClusterNow(ctx)
	for _, m := range c.Members {
		index = max(index, m.AppliedIndex)
	}
	return index, err
}

// prepare builds the chosen producers from source, and the nodes unless they are prebuilt. It returns their version.
func (f *fastQueue) prepare(ctx context.Context, o *options, source, prebuilt, work string) (release string, err error) {
	if f.producers, err = buildProducers(ctx, o, source, work); err != nil {
		return "", err
	}
	if prebuilt != "" {
		f.program = prebuilt
		return filepath.Base(prebuilt), nil
	}
	f.program = filepath.Join(work, "fastqueue")
	release = client.Version
	if commit, err := output(ctx, source, "git", "describe", "--always", "--dirty"); err == nil { // source need not be a clone
		release += "+" + commit
	}
	return release, build(ctx, source, f.program, "./cmd/fastqueue")
}

// build builds a program without cgo.
func build(ctx context.Context, dir, program, from string) error {
	c := command(ctx, dir, "go", "build", "-o", program, from)
	c.Env = append(os.Environ(), "CGO_ENABLED=0")
	if out, err := c.CombinedOutput(); err != nil {
		return fmt.Errorf("build %s: %w\n%s", from, err, out)
	}
	return nil
}
