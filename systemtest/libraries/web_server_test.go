//go:build system

package libraries

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/harness"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

// TestSystemWebServersOutliveLeaders lets web servers send a job for each request, with the default settings of the libraries.
// Each node is killed once as the leader, so the producers also lose the node that they use.
func TestSystemWebServersOutliveLeaders(t *testing.T) {
	t.Parallel()
	for _, server := range []struct {
		name, line string
		processes  int
	}{
		{"gunicorn", "venv/bin/gunicorn --preload --workers 3 --threads 2 --no-control-socket --bind 127.0.0.1:PORT web:wsgi", 3},
		{"uvicorn", "venv/bin/uvicorn --lifespan off --no-access-log --host 127.0.0.1 --port PORT web:asgi", 1},
		{"node", "node web.mjs PORT", 1},
	} {
		t.Run(server.name, func(t *testing.T) {
			app := application(t)
			c := startCluster(t, harness.Program(t), 3, "orders", "starts")
			address, err := nodes.FreeAddress()
			must(t, err)
			_, port, _ := net.SplitHostPort(address)
			c.start(t, app, strings.Fields(strings.ReplaceAll(server.line, "PORT", port))...)
			waitForPort(t, address)

			v := startVisitors(t, address)
			for _, n := range c.Nodes {
				c.lead(t, n)
				v.waitForOrders(t)
				c.killLeader(t, n)
				v.waitForOrders(t)
				c.restart(t, n)
			}
			v.stop()
			must(t, v.err)

			stored := c.messages(t, "orders", client.Filter{})
			for _, m := range stored {
				if confirmed := v.confirmed[m.Body]; confirmed != m.MessageID {
					t.Errorf("order %s is message %s, but the producer confirmed %q", m.Body, m.MessageID, confirmed)
				}
			}
			if len(stored) != len(v.confirmed) {
				t.Errorf("%d orders are stored, and %d were confirmed", len(stored), len(v.confirmed))
			}
			// With --preload, only the parent imports the application. Its workers inherit the connection of that send.
			if starts := c.messages(t, "starts", client.Filter{}); len(starts) != 1 || len(v.processes) != server.processes {
				t.Errorf("%d starts and %d processes that sent orders, want 1 and %d", len(starts), len(v.processes), server.processes)
			}
			t.Logf("%d orders", len(stored))
		})
	}
}

func waitForPort(t *testing.T, address string) {
	t.Helper()
	must(t, nodes.Until(t.Context(), nodes.Timeout, "the web server listens", func() error {
		conn, err := net.Dial("tcp", address)
		if err != nil {
			return err
		}
		return conn.Close()
	}))
}

// visitors place orders at a web server, and never repeat a request.
type visitors struct {
	stop func() // waits for the open requests

	mu        sync.Mutex
	confirmed map[string]string // message IDs by order number
	processes map[string]bool   // of the web server
	err       error
}

func startVisitors(t *testing.T, address string) *visitors {
	id, _, err := order(address, "0") // alone, so that web.py can tell whose connection it has used
	must(t, err)
	v := &visitors{confirmed: map[string]string{"0": id}, processes: map[string]bool{}}
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	var numbers atomic.Int64
	for range 16 {
		running.Go(func() {
			for ctx.Err() == nil {
				number := strconv.FormatInt(numbers.Add(1), 10)
				id, process, err := order(address, number)
				v.mu.Lock()
				if err == nil {
					v.confirmed[number], v.processes[process] = id, true
				} else {
					v.err = errors.Join(v.err, fmt.Errorf("order %s: %w", number, err))
					cancel()
				}
				v.mu.Unlock()
			}
		})
	}
	v.stop = func() { cancel(); running.Wait() }
	t.Cleanup(v.stop)
	return v
}

// waitForOrders waits until 200 more orders are confirmed.
func (v *visitors) waitForOrders(t *testing.T) {
	t.Helper()
	want := 0
	must(t, nodes.Until(t.Context(), nodes.CatchUpTimeout, "more orders", func() error {
		v.mu.Lock()
		defer v.mu.Unlock()
		if want == 0 {
			want = len(v.confirmed) + 200
		}
		switch {
		case v.err != nil:
			return nodes.Permanent(v.err)
		case len(v.confirmed) < want:
			return fmt.Errorf("%d of %d are confirmed", len(v.confirmed), want)
		}
		return nil
	}))
}

// browser uses new connections, because Go would repeat a request after an old one breaks.
var browser = http.Client{Timeout: nodes.Timeout, Transport: &http.Transport{DisableKeepAlives: true}}

func order(address, number string) (messageID, process string, err error) {
	r, err := browser.Post("http://"+address+"/"+number, "", nil)
	if err != nil {
		return "", "", err
	}
	defer r.Body.Close()
	body, err := io.ReadAll(r.Body)
	if r.StatusCode != http.StatusOK {
		err = errors.New(r.Status)
	}
	messageID, process, _ = strings.Cut(string(body), " ")
	return messageID, process, err
}
