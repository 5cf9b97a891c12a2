//go:build system

package compatibility

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/fastqueue/fastqueue/systemtest/harness"
	"github.com/fastqueue/fastqueue/systemtest/release"
)

// requestsOf runs testdata/producer.* with the library in source, and returns its requests to a cluster.
func (c *cluster) requestsOf(t *testing.T, language, source, mode string) (requests []string) {
	var lock sync.Mutex
	node := httputil.NewSingleHostReverseProxy(get(url.Parse(c.Nodes[0].URL()))(t))
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body) // the node rejects an incomplete one
		r.Body = io.NopCloser(bytes.NewReader(body))
		lock.Lock()
		requests = append(requests, fmt.Sprintf("%s %s %s", r.Method, r.URL, body))
		lock.Unlock()
		node.ServeHTTP(w, r)
	}))
	defer proxy.Close()
	var cmd *exec.Cmd
	if language == "python" {
		cmd = python(t, source, "testdata/producer.py", mode)
	} else {
		cmd = command(t, "node", "testdata/producer.mjs", mode, filepath.Join(typeScriptPackage(t, source), "dist/index.js"))
	}
	cmd.Env = append(cmd.Env, "FASTQUEUE_URL="+proxy.URL, "FASTQUEUE_API_KEY="+c.Token())
	outputOf(t, cmd)
	return requests
}

func TestSystemPythonAndTypeScriptProducersAtLevel2(t *testing.T) {
	t.Parallel()
	skipUnlessFull(t, release.Level2)
	c := startReleased(t, release.Level2, 1)
	check := func(t *testing.T) {
		for _, language := range []string{"python", "typescript"} {
			c.requestsOf(t, language, todaysSource(t), "new")
			released := c.requestsOf(t, language, release.Source(t, release.Level2), "old")
			today := c.requestsOf(t, language, todaysSource(t), "old")
			// The handle of a set reads it before a change.
			today = slices.DeleteFunc(today, func(r string) bool { return strings.HasPrefix(r, "GET /v1/sets/s ") })
			if len(released) < 10 || !slices.Equal(today, released) {
				t.Errorf("%s sends\n%s\nwant\n%s", language, strings.Join(today, "\n"), strings.Join(released, "\n"))
			}
		}
	}
	t.Run("released node", check)
	c.stop(c.Nodes...)
	c.start(harness.Program(t), c.Nodes...)
	t.Run("today's node at level 2", check)
	c.waitLevel(2)
}

func TestSystemQuickProducers(t *testing.T) {
	t.Parallel()
	compareProducers(t, fullReleaseFrom(t, release.Level3))
}

// compareProducers checks that a producer that uses nothing new sends the requests of a release,
// which the nodes of that release understand.
func compareProducers(t *testing.T, commit string) {
	c := startReleased(t, commit, 1)
	check := func(t *testing.T) {
		for _, language := range []string{"python", "typescript"} {
			released := c.requestsOf(t, language, release.Source(t, commit), "old")
			today := c.requestsOf(t, language, todaysSource(t), "old")
			if len(released) < 10 || !slices.Equal(today, released) {
				t.Errorf("%s sends\n%s\nwant\n%s", language, strings.Join(today, "\n"), strings.Join(released, "\n"))
			}
		}
	}
	t.Run("released node", check)
	c.stop(c.Nodes...)
	c.start(harness.Program(t), c.Nodes...)
	t.Run("today's node at the released level", check)
	c.waitLevel(releasedLevel(t, commit))
}
