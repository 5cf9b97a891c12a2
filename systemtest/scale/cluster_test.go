//go:build system

package scale

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/admin"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

var (
	program   = flag.String("program", "", "absolute path of the fastqueue to measure; default: a build of this checkout")
	nodeCount = flag.Int("nodes", 3, "nodes of the cluster")
)

// patience limits each wait. It is long, because the machine may be busy.
const patience = 5 * time.Minute

// cluster is a cluster whose nodes have limited memory.
type cluster struct {
	*nodes.Cluster
	b   *testing.B
	key string // an API key with all rights on queues, or the token of the admin
	api *client.Client

	peak      atomic.Int64  // highest RssAnon of a node during the current step, in KiB
	killedCPU time.Duration // of the processes that kill has ended
}

func must(b *testing.B, err error) {
	b.Helper()
	if err != nil {
		b.Fatal(err)
	}
}

// atBothSizes runs a benchmark with a tenth of the size, and with all of it.
func atBothSizes(b *testing.B, full int, run func(c *cluster, size int)) {
	for _, size := range []int{full / 10, full} {
		b.Run(fmt.Sprint(size), func(b *testing.B) { run(start(b, *nodeCount), size) })
	}
}

func start(b *testing.B, size int) *cluster {
	dir, binary := b.TempDir(), *program
	if binary == "" {
		binary = filepath.Join(dir, "fastqueue")
		must(b, nodes.Build(b.Context(), binary))
	}
	started, err := nodes.New(binary, dir, size)
	must(b, err)
	c := &cluster{Cluster: started, b: b}
	for _, n := range c.Nodes {
		n.Prefix = limitMemory(b)
	}
	var watching sync.WaitGroup
	watching.Go(c.watchMemory)
	b.Cleanup(func() {
		watching.Wait()
		for _, n := range c.Nodes {
			if p := n.Process(); p != nil && (p.Exited() || b.Failed()) {
				b.Errorf("%s: %s\n%s", n.Name, p.Result(), p.LastOutput())
			}
		}
		must(b, c.Close())
	})
	must(b, c.Open(b.Context()))
	key, err := admin.New(c.Nodes[0].API()).CreateAPIKey(b.Context(), "scale", []string{"manage *"}, 0)
	must(b, err)
	c.key = key.Key
	c.api = c.connect(0, client.Automatic)
	b.ReportMetric(0, "ns/op")
	fmt.Printf("\n%s, %d nodes with %d MiB each\n", b.Name(), size, *memoryMiB)
	return c
}

// connect returns a new client that prefers the i-th node, modulo their number.
func (c *cluster) connect(i int, protocol client.Protocol) *client.Client {
	api, err := c.NewClient(client.Config{URLs: c.URLs(i), APIKey: c.key, RetryTimeout: patience, Protocol: protocol})
	must(c.b, err)
	return api
}

func (c *cluster) watchMemory() {
	for ctx := c.b.Context(); ctx.Err() == nil; nodes.Pause(ctx, 100*time.Millisecond) {
		c.readMemory()
	}
}

func (c *cluster) readMemory() {
	for _, n := range c.Nodes {
		if n.Running() {
			status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", n.Process().PID())) // it may just have exited
			kib, _ := strconv.ParseInt(strings.TrimSuffix(after(string(status), "RssAnon:"), " kB"), 10, 64)
			c.peak.Store(max(c.peak.Load(), kib))
		}
	}
}

// cpuOf returns the CPU time of a node's process, which must be running.
func (c *cluster) cpuOf(n *nodes.Node) (cpu time.Duration) {
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", n.Process().PID()))
	if err != nil {
		c.b.Fatalf("%s has exited: %s", n.Name, n.Process().Result())
	}
	for _, field := range strings.Fields(after(string(stat), ")"))[11:13] { // utime and stime
		ticks, err := strconv.Atoi(field)
		must(c.b, err)
		cpu += time.Duration(ticks) * 10 * time.Millisecond
	}
	return cpu
}

func (c *cluster) cpu() time.Duration {
	sum := c.killedCPU
	for _, n := range c.Nodes {
		sum += c.cpuOf(n)
	}
	return sum
}

// step runs f, and prints its duration, the CPU time of all nodes together, and the highest RssAnon of a node.
func (c *cluster) step(name string, units int, f func()) {
	c.peak.Store(0)
	began, before := time.Now(), c.cpu()
	f()
	cpu := c.cpu() - before
	c.readMemory()
	fmt.Printf("  %-28s %9d × %11.1f µs CPU = %7.2f s, took %7.2f s, RssAnon %4d MB\n",
		name, units, cpu.Seconds()*1e6/float64(units), cpu.Seconds(), time.Since(began).Seconds(), c.peak.Load()*1024/1e6)
}

// each calls f for the numbers below count, in several goroutines.
func (c *cluster) each(count, goroutines int, f func(ctx context.Context, i int) error) {
	c.b.Helper()
	ctx, fail := context.WithCancelCause(c.b.Context())
	defer fail(nil)
	var next atomic.Int64
	var running sync.WaitGroup
	for range goroutines {
		running.Go(func() {
			for i := int(next.Add(1)) - 1; i < count && ctx.Err() == nil; i = int(next.Add(1)) - 1 {
				if err := f(ctx, i); err != nil {
					fail(fmt.Errorf("number %d: %w", i, err))
				}
			}
		})
	}
	running.Wait()
	must(c.b, context.Cause(ctx))
}

// waitFor waits until count returns a number.
func (c *cluster) waitFor(what string, want int, count func() int) {
	c.b.Helper()
	must(c.b, nodes.Until(c.b.Context(), patience, fmt.Sprint(want, " ", what), func() error {
		if got := count(); got != want {
			nodes.Pause(c.b.Context(), 200*time.Millisecond) // asking costs CPU time, too
			return fmt.Errorf("there are %d", got)
		}
		return nil
	}))
}

// surely repeats a call whose outcome is unknown, which a busy machine causes. The error of a repeat can show that it was applied before.
func surely(f func(context.Context, int) error) func(context.Context, int) error {
	return func(ctx context.Context, i int) error {
		for repeated := false; ; repeated = true {
			err := f(ctx, i)
			e, ok := errors.AsType[*client.Error](err)
			switch {
			case !ok || ctx.Err() != nil:
				return err
			case repeated && (strings.HasSuffix(e.Code, "_exists") || strings.HasSuffix(e.Code, "_not_found")):
				return nil
			case e.Outcome != client.Unknown:
				return err
			}
		}
	}
}

func (c *cluster) kill(n *nodes.Node) {
	c.killedCPU += c.cpuOf(n)
	must(c.b, n.Kill())
}

// restart kills all nodes, and waits until they are ready again.
func (c *cluster) restart() {
	c.step("restart after kill -9", 1, func() {
		for _, n := range c.Nodes {
			c.kill(n)
		}
		for _, n := range c.Nodes {
			must(c.b, n.Start())
		}
		for _, n := range c.Nodes {
			must(c.b, n.WaitReady(c.b.Context()))
		}
	})
}

// request sends one request without retries.
func (c *cluster) request(n *nodes.Node, method, path, body string) (status int, response string) {
	r, err := http.NewRequestWithContext(c.b.Context(), method, n.URL()+path, strings.NewReader(body))
	must(c.b, err)
	r.Header = http.Header{"Authorization": {"Bearer " + c.key}, "Content-Type": {"application/json"}}
	r.Close = true
	answer, err := http.DefaultClient.Do(r)
	must(c.b, err)
	defer answer.Body.Close()
	text, err := io.ReadAll(answer.Body)
	must(c.b, err)
	return answer.StatusCode, string(text)
}

// get measures a request to each node. Each response must contain a text.
func (c *cluster) get(path, want string) {
	c.step("GET "+path, len(c.Nodes), func() {
		for _, n := range c.Nodes {
			if status, text := c.request(n, http.MethodGet, path, ""); status != http.StatusOK || !strings.Contains(text, want) {
				c.b.Fatalf("%s responds to %s with %d, and without %q: %.300s", n.Name, path, status, want, text)
			}
		}
	})
}

// rejects sends a request above a limit, and prints the error, which must name the limit.
func (c *cluster) rejects(path, body string, wantStatus, limit int) {
	began := time.Now()
	status, text := c.request(c.Nodes[0], http.MethodPost, path, body)
	if status != wantStatus || !strings.Contains(text, fmt.Sprintf(" is %d.", limit)) {
		c.b.Fatalf("above the limit of %d, %s responds with %d %s", limit, path, status, text)
	}
	fmt.Printf("  one more, after %v: %d %s", time.Since(began).Round(100*time.Microsecond), status, text)
}
