//go:build system

package cluster

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/bench"
	"github.com/fastqueue/fastqueue/systemtest/harness"
)

// TestSystemMemoryStaysSmallDuringFloods sends many large requests and checks the peak memory of
// the node.
func TestSystemMemoryStaysSmallDuringFloods(t *testing.T) {
	// Runs alone, because its floods take all CPUs, and it measures memory.
	c := harness.StartCluster(t, 1)
	node := c.Members[0]
	c.MustCreateQueue("jobs", 0)

	t.Run("lists of all queues", func(t *testing.T) {
		const queues, requests = 20_000, 32
		inParallel(64, func(worker int) {
			for i := worker; i < queues; i += 64 {
				if status, body, err := post(node, "/v1/queues", c.Token(), fmt.Sprintf(`{"name":"queue-%d"}`, i)); err != nil || status != 201 {
					t.Errorf("%d %s %v", status, body, err)
					return
				}
			}
		})
		resetPeak(node)
		var whole atomic.Int32
		inParallel(requests, func(int) {
			r, err := http.NewRequestWithContext(t.Context(), "GET", node.URL()+"/v1/queues", nil)
			if err != nil {
				t.Error(err)
				return
			}
			r.Header.Set("Authorization", "Bearer "+c.Token())
			response, err := http.DefaultClient.Do(r)
			if err != nil {
				t.Error(err)
				return
			}
			defer response.Body.Close()
			if n, err := io.Copy(io.Discard, response.Body); err == nil && response.StatusCode == 200 && n > queues*50 {
				whole.Add(1)
			}
		})
		if whole.Load() == 0 {
			t.Error("nobody got the list")
		}
		checkPeak(node, 256<<20)
	})

	t.Run("slow bodies", func(t *testing.T) {
		const connections = 5_000
		resetPeak(node)
		for range connections {
			conn, err := net.Dial("tcp", strings.TrimPrefix(node.URL(), "http://"))
			must(t, err)
			defer conn.Close()
			_, err = fmt.Fprintf(conn, "POST /v1/auth/login HTTP/1.1\r\nHost: x\r\nContent-Length: 8192\r\n\r\n%8000s", "")
			must(t, err)
		}
		tokens := call(t, node, 200, "", "POST", "/v1/auth/login", `{"username":"admin","password":"`+harness.AdminPassword+`"}`)
		call(t, node, 200, "", "POST", "/v1/auth/refresh", fmt.Sprintf(`{"refresh_token":%q}`, tokens["refresh_token"]))
		checkPeak(node, 384<<20)
	})

	const size = 8 << 20
	full := fullBatch()
	t.Run("batches of empty entries", func(t *testing.T) {
		floodWithBatches(t, node, `{"Action":"SendMessageBatch","Entries":[{}`+strings.Repeat(",{}", (size-50)/3)+`]}`)
	})
	t.Run("batches of many attributes", func(t *testing.T) {
		floodWithBatches(t, node, full+strings.Repeat(" ", size-len(full)))
	})

	t.Run("large messages that nobody reads", func(t *testing.T) {
		const messages, requests, size = 100, 1_000, 1<<20 - 1_000
		send := `{"Action":"SendMessage","MessageBody":"` + strings.Repeat(`\u0001`, size) + `"}`
		for range messages {
			call(t, node, 200, c.Token(), "POST", "/v1/queue/jobs", send)
		}
		resetPeak(node)
		const receive = `{"Action":"ReceiveMessage","VisibilityTimeout":0}`
		conns := make([]net.Conn, requests)
		for i := range conns {
			conn, err := net.Dial("tcp", strings.TrimPrefix(node.URL(), "http://"))
			must(t, err)
			defer conn.Close()
			conns[i] = conn
		}
		inParallel(requests, func(i int) {
			_, err := fmt.Fprintf(conns[i], "POST /v1/queue/jobs HTTP/1.1\r\nHost: x\r\nAuthorization: Bearer %s\r\nContent-Length: %d\r\n\r\n%s",
				c.Token(), len(receive), receive)
			if err == nil {
				_, err = conns[i].Read(make([]byte, 1))
			}
			if err != nil {
				t.Error(err)
			}
		})
		// All responses would take 6 GiB. Each request reads its message of 1 MiB before it is rejected, and the scheduler decides
		// how many do so at the same time.
		checkPeak(node, 2<<30)
	})
}

// fullBatch returns a batch with as many entries and attributes as allowed. One entry is invalid.
func fullBatch() string {
	entries := make([]string, client.MaxBatch)
	for i := range entries {
		var attributes []string
		for j := range 10 {
			attributes = append(attributes, fmt.Sprintf(`"%d":{"DataType":"String","StringValue":"x"}`, j))
		}
		entries[i] = fmt.Sprintf(`{"Id":"%d","MessageBody":"x","MessageAttributes":{%s}}`, i, strings.Join(attributes, ","))
	}
	entries[len(entries)-1] = `{"Id":""}`
	return `{"Action":"SendMessageBatch","Entries":[` + strings.Join(entries, ",") + `]}`
}

// floodWithBatches sends an invalid batch many times at once. The node holds at most 256 MiB of bodies, and Go collects garbage
// when the heap has doubled.
func floodWithBatches(t *testing.T, node *harness.Node, batch string) {
	resetPeak(node)
	var rejected atomic.Int32
	inParallel(32, func(int) {
		status, _, err := post(node, "/v1/queue/jobs", node.Cluster.Token(), batch)
		if err != nil || status != 400 && status != 503 {
			t.Errorf("%d, %v", status, err)
		}
		if status == 400 {
			rejected.Add(1)
		}
	})
	if rejected.Load() == 0 {
		t.Error("no batch was read")
	}
	checkPeak(node, 768<<20)
}

// TestSystemForgedAPIKeysCreateNoLogEntries sends many long polls with invalid API keys to a
// follower. The log must not grow, and a worker must still receive its message.
func TestSystemForgedAPIKeysCreateNoLogEntries(t *testing.T) {
	t.Parallel()
	const polls = 5_000
	c := harness.StartCluster(t, 3)
	c.MustCreateQueue("jobs", 0)
	leader := c.MustWaitLeader()
	follower := c.OtherMembers(leader)[0]
	delay := func() time.Duration { // from send to receive, of a worker that waits at the follower
		received := make(chan error, 1)
		go func() {
			_, body, err := post(follower, "/v1/queue/jobs", c.Token(), `{"Action":"ReceiveMessage","WaitTimeSeconds":20}`)
			if err == nil && !strings.Contains(body, "ReceiptHandle") {
				err = fmt.Errorf("received %s", body)
			}
			received <- err
		}()
		began := time.Now()
		call(t, leader, 200, c.Token(), "POST", "/v1/queue/jobs", `{"Action":"SendMessage","MessageBody":"x"}`)
		must(t, <-received)
		return time.Since(began)
	}
	delay()
	usual, before := delay(), appliedIndex(leader)
	conns := make([]*bench.Conn, polls)
	for i := range conns {
		conn, err := bench.NewConn([]string{follower.URL()}, nil, 0)
		must(t, err)
		must(t, conn.Dial(t.Context()))
		defer conn.Close()
		conns[i] = conn
	}
	poll := []byte(`{"Action":"ReceiveMessage","WaitTimeSeconds":20}`)
	inParallel(polls, func(i int) {
		status, body, err := conns[i].Post(t.Context(), "/v1/queue/jobs", fmt.Sprintf("fqk_%042dA", i), poll)
		if err != nil || status != 401 && status != 503 {
			t.Errorf("%d %s %v", status, body, err)
		}
	})
	if after := appliedIndex(leader); after != before {
		t.Errorf("%d log entries", after-before)
	}
	t.Logf("a message took %s, and %s after the flood", usual, delay())
}

// appliedIndex is the number of log entries that the node has applied.
func appliedIndex(n *harness.Node) int64 {
	n.Cluster.T.Helper()
	for _, m := range call(n.Cluster.T, n, 200, n.Cluster.Token(), "GET", "/v1/cluster", "")["members"].([]any) {
		if m := m.(map[string]any); m["name"] == n.Name {
			return int64(m["applied_index"].(float64))
		}
	}
	n.Cluster.T.Fatalf("%s is not a member", n.Name)
	return 0
}

// inParallel calls do n times at once and waits for all.
func inParallel(n int, do func(i int)) {
	var all sync.WaitGroup
	for i := range n {
		all.Go(func() { do(i) })
	}
	all.Wait()
}

// post sends one request and returns the status and the body of the response.
func post(n *harness.Node, path, credential, body string) (int, string, error) {
	r, err := http.NewRequestWithContext(n.Cluster.T.Context(), "POST", n.URL()+path, strings.NewReader(body))
	if err != nil {
		return 0, "", err
	}
	r.Header.Set("Authorization", "Bearer "+credential)
	response, err := http.DefaultClient.Do(r)
	if err != nil {
		return 0, "", err
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	return response.StatusCode, string(text), err
}

// resetPeak begins a new measurement of the process's peak memory.
func resetPeak(n *harness.Node) {
	n.Cluster.T.Helper()
	must(n.Cluster.T, os.WriteFile(fmt.Sprintf("/proc/%d/clear_refs", n.Process().PID()), []byte("5"), 0)) // proc_pid_clear_refs(5)
}

// checkPeak fails the test if the process has had more resident memory since resetPeak.
func checkPeak(n *harness.Node, most int64) {
	n.Cluster.T.Helper()
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", n.Process().PID()))
	must(n.Cluster.T, err)
	_, peak, _ := strings.Cut(string(status), "VmHWM:")
	peak, _, _ = strings.Cut(peak, "kB")
	kilobytes, err := strconv.ParseInt(strings.TrimSpace(peak), 10, 64)
	must(n.Cluster.T, err)
	n.Cluster.T.Logf("peak: %d MiB", kilobytes>>10)
	if kilobytes<<10 > most {
		n.Cluster.T.Errorf("the node took %d MiB, more than %d", kilobytes>>10, most>>20)
	}
}
