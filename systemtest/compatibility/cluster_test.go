//go:build system

package compatibility

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/admin"
	"github.com/fastqueue/fastqueue/systemtest/harness"
	"github.com/fastqueue/fastqueue/systemtest/release"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

// cluster is a cluster of real processes. Its methods end the test if they fail.
type cluster struct {
	*nodes.Cluster
	t      *testing.T
	origin string // release that has created the data; empty: it gets no stock

	// standby is nil until addStandby.
	standby *nodes.Node
	// clockOffset is how far the clocks of the nodes are ahead of the real time.
	clockOffset time.Duration
}

func (c *cluster) now() time.Time { return time.Now().Add(c.clockOffset) }

// newCluster prepares nodes without starting them.
func newCluster(t *testing.T, program string, size int, flags ...string) *cluster {
	t.Helper()
	c := harness.NewNodes(t, program, size, append(flags, "--drain-time=0s", "--disk-reserve=64MiB")...)
	return &cluster{Cluster: c, t: t}
}

// startNode starts a cluster of one node.
func startNode(t *testing.T, program string) *cluster {
	t.Helper()
	c := newCluster(t, program, 1)
	must(t, c.Open(t.Context()))
	return c
}

// releasedSince reports whether a commit is the release first or a later one.
func releasedSince(commit, first string) bool {
	return slices.Index(release.Commits, commit) >= slices.Index(release.Commits, first)
}

// hasLevel2Data reports whether the cluster has had results, sets, issuers and streams from its start.
func (c *cluster) hasLevel2Data() bool { return c.origin != release.Level1 }

// hasLevel3Data reports whether the cluster has had steps, topics and standbys from its start.
func (c *cluster) hasLevel3Data() bool { return releasedSince(c.origin, release.Level3) }

// hasLevel4Data reports whether the cluster has had quotas, stops and notices from its start.
func (c *cluster) hasLevel4Data() bool { return releasedSince(c.origin, release.Level4) }

// hasLevel5Data reports whether the cluster has had rollbacks, shares and pauses by jobs from its start.
func (c *cluster) hasLevel5Data() bool { return releasedSince(c.origin, release.Level5) }

// hasLevel6Data reports whether the cluster has had editions and limiters from its start.
func (c *cluster) hasLevel6Data() bool { return releasedSince(c.origin, release.Level6) }

// hasLevel7Data reports whether the cluster has had output, labels, claims and customer schedules from its start.
func (c *cluster) hasLevel7Data() bool { return releasedSince(c.origin, release.Level7) }

func (c *cluster) level() uint32 {
	return get(admin.New(c.admin()).ClusterNow(c.t.Context()))(c.t).Level
}

// connect returns a client for all nodes.
func (c *cluster) connect(config client.Config) *client.Client {
	c.t.Helper()
	config.URLs, config.RetryTimeout = c.URLs(0), nodes.Timeout
	api, err := c.NewClient(config)
	must(c.t, err)
	return api
}

// admin returns a client with the login of the admin.
func (c *cluster) admin() *client.Client { return c.connect(client.Config{Token: c.Token()}) }

// request sends a request of the admin to the first node, and returns the body of its response.
func (c *cluster) request(method, path, body string) string {
	c.t.Helper()
	return c.retry(method+" "+path, func() *http.Request {
		r := get(http.NewRequestWithContext(c.t.Context(), method, c.Nodes[0].URL()+path, strings.NewReader(body)))(c.t)
		if token := c.Token(); token != "" {
			r.Header.Set("Authorization", "Bearer "+token)
		}
		return r
	})
}

// retry sends a request again after status 503, as clients do during an election. So it must be safe to repeat.
func (c *cluster) retry(what string, request func() *http.Request) (text string) {
	c.t.Helper()
	must(c.t, nodes.Until(c.t.Context(), nodes.Timeout, what, func() (err error) {
		var status int
		if status, text = exchange(c.t, request()); status/100 == 2 {
			return nil
		}
		if err = fmt.Errorf("%d %s", status, text); status != http.StatusServiceUnavailable {
			return nodes.Permanent(err)
		}
		return err
	}))
	return text
}

// exchange sends a request on a new connection, because nodes restart.
func exchange(t *testing.T, r *http.Request) (status int, body string) {
	t.Helper()
	r.Close = true
	response, err := (&http.Client{Timeout: nodes.Timeout}).Do(r)
	must(t, err)
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	must(t, err)
	return response.StatusCode, string(text)
}

// stop stops nodes with SIGTERM.
func (c *cluster) stop(some ...*nodes.Node) {
	c.t.Helper()
	for _, n := range some {
		must(c.t, n.Terminate())
	}
	for _, n := range some {
		code, err := n.Process().Wait(c.t.Context())
		must(c.t, err)
		if code != 0 {
			c.t.Fatalf("%s ended with code %d", n.Name, code)
		}
	}
}

// kill stops nodes with SIGKILL.
func (c *cluster) kill(some ...*nodes.Node) {
	c.t.Helper()
	for _, n := range some {
		must(c.t, n.Kill())
	}
}

// start starts stopped nodes with a program, and waits until they are ready.
func (c *cluster) start(program string, some ...*nodes.Node) {
	c.t.Helper()
	for _, n := range some {
		n.Binary = program
		must(c.t, n.Start())
	}
	for _, n := range some {
		must(c.t, n.WaitReady(c.t.Context()))
	}
}

// shortenLevelDelay lets the level rise a second after the next start of all nodes, instead of an hour.
func (c *cluster) shortenLevelDelay() {
	for _, n := range c.Nodes {
		n.Flags = append(slices.Clone(n.Flags), "--level-delay=1s")
	}
}

// waitLevel waits until all nodes report a level.
func (c *cluster) waitLevel(level uint32) {
	c.t.Helper()
	for _, n := range c.Nodes {
		must(c.t, nodes.Until(c.t.Context(), nodes.Timeout, fmt.Sprintf("%s has level %d", n.Name, level), func() error {
			v, err := n.View(c.t.Context())
			if err == nil && v.Level != level {
				err = fmt.Errorf("level %d: %s", v.Level, v.Summary)
			}
			return err
		}))
	}
}

// waitSameState waits until all nodes report the same hash for their last log entry. They compare earlier hashes themselves.
func (c *cluster) waitSameState() {
	c.t.Helper()
	must(c.t, nodes.Until(c.t.Context(), nodes.Timeout, "all nodes have the same state", func() error {
		hashes := map[admin.StateHash]bool{}
		for _, n := range c.Nodes {
			v, err := n.View(c.t.Context())
			if err != nil || len(v.StateHashes) == 0 {
				return fmt.Errorf("%s reports no hash: %w", n.Name, err)
			}
			hashes[v.StateHashes[len(v.StateHashes)-1]] = true
		}
		if len(hashes) > 1 {
			return fmt.Errorf("hashes %v", hashes)
		}
		return nil
	}))
	for _, n := range c.All() {
		log, err := os.ReadFile(n.LogPath)
		must(c.t, err)
		if strings.Contains(string(log), "replicas differ") {
			c.t.Errorf("%s had another state than the other nodes", n.Name)
		}
	}
}
