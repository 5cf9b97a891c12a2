//go:build system

package cluster

import (
	"bufio"
	"bytes"
	"context"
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
	"github.com/fastqueue/fastqueue/systemtest/harness"
)

// TestSystemTenThousandLongPolls keeps 10,000 long polls open on a follower. It checks the memory
// for each one, and that 1,000 messages reach 1,000 clients.
func TestSystemTenThousandLongPolls(t *testing.T) {
	// Runs alone, because it opens 10,000 connections, and measures memory and CPU time.
	const polls, messages = 10_000, 1_000
	c := harness.StartCluster(t, 3)
	c.MustCreateQueue("jobs", time.Hour)
	leader := c.MustWaitLeader()
	node := c.OtherMembers(leader)[0]
	before, leaderBefore := memoryOf(node), memoryOf(leader)

	waiting := startPolls(t, node, c.Token(), polls)
	harness.Eventually(t, "all polls wait", func() error {
		if n := waiting.asked.Load(); n < polls {
			return fmt.Errorf("%d asked", n)
		}
		return nil
	})
	// This is the time of two long polls, so that each client repeats its request at least once.
	cpu, leaderCPU := processorTime(node), processorTime(leader)
	const idle = 25 * time.Second
	time.Sleep(idle)
	cpu, leaderCPU = processorTime(node)-cpu, processorTime(leader)-leaderCPU
	perPoll, perPollLeader := (memoryOf(node)-before)/polls, (memoryOf(leader)-leaderBefore)/polls
	t.Logf("%d idle polls: %d bytes each on the node that has them, %d on the leader; processor %.1f %% and %.1f %% of a core",
		polls, perPoll, perPollLeader, 100*cpu.Seconds()/idle.Seconds(), 100*leaderCPU.Seconds()/idle.Seconds())
	if perPoll > 60_000 || perPollLeader > 40_000 {
		t.Errorf("an idle poll costs %d bytes on its node and %d on the leader, more than 60,000 and 40,000", perPoll, perPollLeader)
	}
	// The clients repeat 500 requests per second, which needs CPU time. The limit also allows for
	// slow machines.
	if share := cpu.Seconds() / idle.Seconds(); share > 0.25 {
		t.Errorf("10,000 idle polls take %.0f %% of a core", 100*share)
	}
	if n := waiting.early.Load(); n > 0 {
		t.Errorf("%d polls were answered empty before their time", n)
	}
	if n := waiting.failed.Load(); n > 0 {
		t.Errorf("%d polls failed, the last with: %v", n, *waiting.failure.Load())
	}

	sender := c.Client(0)
	for range messages / client.MaxBatch {
		batch := make([]client.Message, client.MaxBatch)
		for i := range batch {
			batch[i].Body = "x"
		}
		if _, err := sender.SendBatch(t.Context(), "jobs", batch); err != nil {
			t.Fatal(err)
		}
	}
	harness.Eventually(t, "every message has woken a poll", func() error {
		if n := waiting.received.Load(); n < messages {
			return fmt.Errorf("%d received", n)
		}
		return nil
	})
	waiting.stop()
	if n := waiting.early.Load(); n > 0 {
		t.Errorf("%d polls were woken for nothing", n)
	}
	if polls, got := waiting.woken.Load(), waiting.received.Load(); polls != messages || got != messages {
		t.Errorf("%d messages woke %d polls, which received %d", messages, polls, got)
	}
}

// polls are clients that wait for messages, each on its own connection, again and again.
type polls struct {
	asked, woken, received, failed atomic.Int64
	early                          atomic.Int64 // answers without a message before the wait was over
	failure                        atomic.Pointer[error]
	end                            context.CancelFunc
	ended                          sync.WaitGroup
}

func startPolls(t *testing.T, node *harness.Node, token string, n int) *polls {
	t.Helper()
	p := &polls{}
	ctx, cancel := context.WithCancel(t.Context())
	p.end = cancel
	t.Cleanup(p.stop)
	for range n {
		conn, err := net.Dial("tcp", node.HTTP)
		must(t, err)
		p.ended.Go(func() { p.poll(ctx, conn, token) })
	}
	return p
}

func (p *polls) stop() {
	p.end()
	p.ended.Wait()
}

// poll asks until ctx ends or it has got something: a poll that got a message is not idle any more.
func (p *polls) poll(ctx context.Context, conn net.Conn, token string) {
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	responses := bufio.NewReader(conn)
	const receive = `{"Action":"ReceiveMessage","WaitTimeSeconds":20}`
	request := fmt.Appendf(nil, "POST /v1/queue/jobs HTTP/1.1\r\nHost: %s\r\nAuthorization: Bearer %s\r\n"+
		"Content-Type: application/json\r\nContent-Length: %d\r\n\r\n%s", conn.RemoteAddr(), token, len(receive), receive)
	for first := true; ctx.Err() == nil; first = false {
		asked := time.Now()
		if _, err := conn.Write(request); err != nil {
			p.fail(ctx, err)
			return
		}
		if first {
			p.asked.Add(1)
		}
		body, err := readOK(responses)
		if err != nil {
			p.fail(ctx, err)
			return
		}
		if got := int64(bytes.Count(body, []byte(`"ReceiptHandle"`))); got > 0 {
			p.woken.Add(1)
			p.received.Add(got)
			return
		}
		if time.Since(asked) < 19*time.Second {
			p.early.Add(1)
		}
	}
}

func (p *polls) fail(ctx context.Context, err error) {
	if ctx.Err() == nil {
		p.failed.Add(1)
		p.failure.Store(&err)
	}
}

// memoryOf is the anonymous resident memory of the process in bytes.
func memoryOf(n *harness.Node) int64 {
	n.Cluster.T.Helper()
	b, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", n.Process().PID()))
	if err != nil {
		n.Cluster.T.Fatal(err)
	}
	for line := range strings.Lines(string(b)) {
		if kilobytes, ok := strings.CutPrefix(line, "RssAnon:"); ok {
			k, err := strconv.ParseInt(strings.TrimSuffix(strings.TrimSpace(kilobytes), " kB"), 10, 64)
			if err != nil {
				n.Cluster.T.Fatal(err)
			}
			return k << 10
		}
	}
	n.Cluster.T.Fatal("no RssAnon in /proc")
	return 0
}

// processorTime is what the process has used so far, in user and kernel mode.
func processorTime(n *harness.Node) time.Duration {
	n.Cluster.T.Helper()
	b, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", n.Process().PID()))
	if err != nil {
		n.Cluster.T.Fatal(err)
	}
	_, after, _ := strings.Cut(string(b), ") ") // the name before it may contain spaces
	fields := strings.Fields(after)
	ticks := 0
	for _, field := range fields[11:13] { // utime and stime, in hundredths of a second: proc_pid_stat(5)
		v, err := strconv.Atoi(field)
		if err != nil {
			n.Cluster.T.Fatal(err)
		}
		ticks += v
	}
	return time.Duration(ticks) * 10 * time.Millisecond
}

// readOK returns the body of the next response, which must have the status 200.
func readOK(responses *bufio.Reader) ([]byte, error) {
	response, err := http.ReadResponse(responses, nil)
	if err != nil {
		return nil, err
	}
	body, err := io.ReadAll(response.Body)
	if err == nil && response.StatusCode != http.StatusOK {
		err = fmt.Errorf("status %d: %s", response.StatusCode, body)
	}
	return body, err
}
