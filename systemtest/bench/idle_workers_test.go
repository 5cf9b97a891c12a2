package bench

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/coder/websocket"

	"github.com/fastqueue/fastqueue/client/admin"
	"github.com/fastqueue/fastqueue/systemtest/harness"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

const (
	idleWorkers   = 10_000
	idleHeartbeat = 20 * time.Second
	// idleTime is long enough for each subscription to renew its long poll, and for a garbage collection.
	idleTime = 130 * time.Second
)

// BenchmarkIdleWorkers measures what 10,000 workers without jobs cost one node. It needs a limit of 20,000 open files.
func BenchmarkIdleWorkers(b *testing.B) {
	node, key := startIdleNode(b)
	ctx, stop := context.WithCancel(b.Context())
	var resubscribed atomic.Int64
	var workers sync.WaitGroup
	defer workers.Wait()
	defer stop()
	dialing := make(chan bool, 50)
	for i := range idleWorkers {
		dialing <- true
		workers.Go(func() {
			ws, _, err := websocket.Dial(ctx, fmt.Sprintf("%s/v1/stream?session=idle-worker-%08d", node.URL(), i), &websocket.DialOptions{
				Subprotocols: []string{"fastqueue.v1"}, HTTPHeader: http.Header{"X-Api-Key": {key}},
			})
			if <-dialing; err == nil {
				err = stayIdle(ctx, ws, i, &resubscribed)
			}
			if ctx.Err() == nil {
				b.Errorf("worker %d: %v", i, err)
				stop()
			}
		})
	}
	nodes.Pause(ctx, idleHeartbeat)
	began, before, memory := time.Now(), nodeMetrics(b, node), 0.0
	after := before
	for b.Loop() {
		for range idleTime / (10 * time.Second) {
			nodes.Pause(ctx, 10*time.Second)
			after = nodeMetrics(b, node)
			memory = max(memory, after("process_resident_memory_bytes"))
		}
	}
	if n := after("fastqueue_subscriptions"); n != idleWorkers {
		b.Errorf("%.0f subscriptions", n)
	}
	perSecond := func(name string) float64 { return (after(name) - before(name)) / time.Since(began).Seconds() }
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(float64(resubscribed.Load()), "resubscribed")
	b.ReportMetric(memory/1e6, "MB")
	b.ReportMetric(100*perSecond("process_cpu_seconds_total"), "%core")
	b.ReportMetric(perSecond("fastqueue_stream_operations_total"), "heartbeats/s")
	b.ReportMetric(after("fastqueue_raft_commit_index")-before("fastqueue_raft_commit_index"), "log-entries")
}

// startIdleNode returns a node with the queue "jobs", and an API key for its workers.
func startIdleNode(b *testing.B) (*nodes.Node, string) {
	c := harness.StartBenchCluster(b, 1)
	key, err := admin.New(c.Nodes[0].API()).CreateAPIKey(b.Context(), "workers", []string{"receive jobs"}, 0)
	must(b, err)
	return c.Nodes[0], key.Key
}

// stayIdle subscribes, and sends heartbeats until something fails. Like a real worker, it sends them at the start of a second, and
// subscribes again if a node without CPU time has ended the subscription.
func stayIdle(ctx context.Context, ws *websocket.Conn, worker int, resubscribed *atomic.Int64) error {
	defer ws.CloseNow()
	number := 0
	send := func(operation, fields string) error {
		number++
		return ws.Write(ctx, websocket.MessageText, fmt.Appendf(nil, `{%q:[{"Number":%d,"QueueName":"jobs"%s}]}`, operation, number, fields))
	}
	subscribe := func() error {
		return send("Subscribe", fmt.Sprintf(`,"Worker":"idle/%d","VisibilityTimeout":30`, worker))
	}
	if _, _, err := ws.Read(ctx); err != nil {
		return err
	}
	err := subscribe()
	for turn := (idleHeartbeat * time.Duration(worker) / idleWorkers).Truncate(time.Second) + rand.N(100*time.Millisecond); err == nil; {
		nodes.Pause(ctx, time.Until(time.Now().Add(-turn).Truncate(idleHeartbeat).Add(idleHeartbeat+turn)))
		err = send("Heartbeat", "")
		var frame []byte
		for result := fmt.Appendf(nil, `{"Number":%d}`, number); err == nil && !bytes.Contains(frame, result); {
			if _, frame, err = ws.Read(ctx); bytes.Contains(frame, []byte(`"status":503`)) {
				resubscribed.Add(1)
				err = subscribe()
			} else if bytes.Contains(frame, []byte(`"Error"`)) {
				err = fmt.Errorf("unexpected frame %s", frame)
			}
		}
	}
	return err
}

// nodeMetrics reads the metrics of a node, and returns a function that finds one without labels.
func nodeMetrics(b *testing.B, node *nodes.Node) func(name string) float64 {
	_, page, err := node.Get("/metrics")
	if err != nil {
		b.Fatal(err)
	}
	return func(name string) float64 {
		_, rest, _ := strings.Cut(page, "\n"+name+" ")
		text, _, _ := strings.Cut(rest, "\n")
		value, err := strconv.ParseFloat(text, 64)
		if err != nil {
			b.Fatalf("metric %s: %v", name, err)
		}
		return value
	}
}
