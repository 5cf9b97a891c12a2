//go:build system && linux

package cluster

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/systemtest/harness"
)

// TestSystemIncompleteHeadersNeedLittleMemory sends the beginnings of 3,000 requests, first with
// many short header lines and then with one long line. The node must need less than 200 MB and
// still respond.
func TestSystemIncompleteHeadersNeedLittleMemory(t *testing.T) {
	// Runs alone, because it opens thousands of connections, and measures memory.
	const connections = 3_000
	c := harness.StartCluster(t, 1)
	n := c.Members[0]
	for _, attack := range []struct {
		name, header string
		rejected     int64
	}{
		{"short lines", strings.Repeat("a:\r\n", 8_000), connections},
		{"a long line", "a: " + strings.Repeat("x", 32_000), connections - 1_000},
	} {
		var rejected atomic.Int64
		for range connections {
			conn := dialNode(n)
			// The node may close the connection before it has read everything.
			_, _ = io.WriteString(conn, "GET /livez HTTP/1.1\r\nHost: x\r\n"+attack.header)
			go func() {
				_, _ = io.Copy(io.Discard, conn)
				rejected.Add(1)
			}()
		}
		harness.Eventually(t, "the node rejects "+attack.name, func() error {
			if got := rejected.Load(); got < attack.rejected {
				return fmt.Errorf("%d of %d connections", got, attack.rejected)
			}
			return nil
		})
		checkPeak(n, 200<<20)
		call(t, n, 200, "", "GET", "/readyz", "")
	}
}

// TestSystemHealthChecksAlwaysGetAConnection opens more connections than a node allows whose
// process can open 3,000 files. First all connections are idle, then all have a long poll.
func TestSystemHealthChecksAlwaysGetAConnection(t *testing.T) {
	t.Parallel()
	const files, limit = 3_000, 2_000
	binary := filepath.Join(t.TempDir(), "fastqueue")
	script := fmt.Sprintf("#!/bin/sh\nulimit -n %d && exec %s \"$@\"\n", files, harness.Program(t))
	must(t, os.WriteFile(binary, []byte(script), 0o700))
	c := harness.StartClusterOf(t, binary, 1)
	n := c.Members[0]
	c.MustCreateQueue("jobs", 0)
	const account = `{"username":"grace","password":"` + harness.AdminPassword + `"}`
	call(t, n, 200, "", "POST", "/v1/auth/register", account)
	call(t, n, 200, c.Token(), "PATCH", "/v1/auth/users/grace", `{"can":["manage *"]}`)
	token, _ := call(t, n, 200, "", "POST", "/v1/auth/login", account)["access_token"].(string)
	healthy := func() {
		t.Helper()
		for _, path := range []string{"/livez", "/readyz"} {
			if status := askNode(n, path, ""); status != http.StatusOK {
				t.Errorf("%s: status %d", path, status)
			}
		}
		open, err := os.ReadDir(fmt.Sprintf("/proc/%d/fd", n.Process().PID()))
		must(t, err)
		if left := files - len(open); left < 700 {
			t.Errorf("the node can open %d more files", left)
		}
	}

	for range limit + 500 {
		if _, err := io.WriteString(dialNode(n), "GET /livez HTTP/1.1\r\nHost: x\r\n\r\n"); err != nil {
			t.Fatal(err)
		}
	}
	healthy()
	if status := askNode(n, "/v1/queues", token); status != http.StatusOK {
		t.Errorf("with idle connections: status %d", status)
	}

	// One user can have three quarters of the long polls. What is too much gets 503.
	startPolls(t, n, c.Token(), limit*5/8)
	startPolls(t, n, token, limit*5/8)
	harness.Eventually(t, "every connection has a long poll", func() error {
		if status := askNode(n, "/v1/queues", token); status != http.StatusServiceUnavailable {
			startPolls(t, n, c.Token(), 50) // rejected polls do not try again
			startPolls(t, n, token, 50)
			return fmt.Errorf("status %d", status)
		}
		return nil
	})
	healthy()
}

// dialNode opens a connection to the API that the test closes at its end.
func dialNode(n *harness.Node) net.Conn {
	n.Cluster.T.Helper()
	conn, err := net.DialTimeout("tcp", strings.TrimPrefix(n.URL(), "http://"), harness.Patience)
	must(n.Cluster.T, err)
	n.Cluster.T.Cleanup(func() { _ = conn.Close() })
	return conn
}

// askNode sends a GET request on a new connection and returns the status.
func askNode(n *harness.Node, path, token string) int {
	n.Cluster.T.Helper()
	r, err := http.NewRequestWithContext(n.Cluster.T.Context(), http.MethodGet, n.URL()+path, nil)
	must(n.Cluster.T, err)
	r.Header.Set("Authorization", "Bearer "+token)
	api := http.Client{Transport: &http.Transport{DisableKeepAlives: true}, Timeout: 10 * time.Second}
	response, err := api.Do(r)
	must(n.Cluster.T, err)
	must(n.Cluster.T, response.Body.Close())
	return response.StatusCode
}
