//go:build system

package relay

import (
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/harness"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

const insertBenchRows = "INSERT INTO fastqueue_outbox (queue, body) SELECT 'jobs', repeat('b', 256) FROM generate_series(1, %d)"

// BenchmarkRelayBacklog measures how fast one relay moves rows of 256 bytes to three nodes. Give it -benchtime 200000x.
func BenchmarkRelayBacklog(b *testing.B) {
	db, api, relay := startRelayBench(b, "--once")
	db.Exec(fmt.Sprintf(insertBenchRows, b.N))
	b.ResetTimer()
	if out, err := relay.CombinedOutput(); err != nil {
		b.Fatalf("%v\n%s", err, out)
	}
	b.StopTimer()
	if q, err := api.Queue(b.Context(), "jobs"); err != nil || q.MessageCount != int64(b.N) {
		b.Fatalf("%d rows have become %d jobs: %v", b.N, q.MessageCount, err)
	}
	b.ReportMetric(float64(b.N)/b.Elapsed().Seconds(), "rows/s")
}

// BenchmarkRelayIdle measures the time from the insert of a row until a waiting consumer has its job. Give it -benchtime 100x.
func BenchmarkRelayIdle(b *testing.B) {
	db, api, relay := startRelayBench(b)
	p, err := nodes.StartProcess("relay", relay, filepath.Join(b.TempDir(), "log"), nil)
	must(b, err)
	defer func() { must(b, p.Kill()) }()
	must(b, p.WaitOutput(b.Context(), "connected"))
	conn := db.Connect()
	var times []time.Duration
	for b.Loop() {
		nodes.Pause(b.Context(), rand.N(100*time.Millisecond)) // rows arrive at any moment between two polls
		began := time.Now()
		_, err := conn.Exec(b.Context(), fmt.Sprintf(insertBenchRows, 1))
		must(b, err)
		jobs, err := api.Receive(b.Context(), "jobs", client.ReceiveOptions{Wait: 20 * time.Second})
		if err != nil || len(jobs) != 1 {
			b.Fatalf("%d jobs: %v", len(jobs), err)
		}
		times = append(times, time.Since(began))
		must(b, api.Delete(b.Context(), "jobs", jobs[0].ReceiptHandle))
	}
	slices.Sort(times)
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(times[len(times)/2].Seconds()*1000, "median-ms")
	b.ReportMetric(times[len(times)-1].Seconds()*1000, "max-ms")
}

func startRelayBench(b *testing.B, flags ...string) (*harness.Postgres, *client.Client, *exec.Cmd) {
	db, c := harness.StartPostgres(b), harness.StartBenchCluster(b, 3)
	db.CreateOutbox()
	relay := exec.Command(c.Binary, append([]string{"relay", "--postgres", db.URL()}, flags...)...)
	relay.Env = append(os.Environ(), "FASTQUEUE_URL="+strings.Join(c.URLs(0), ","), "FASTQUEUE_TOKEN="+c.Token(), "XDG_CONFIG_HOME="+b.TempDir())
	return db, harness.NewClient(b, c, client.Config{URLs: c.URLs(0), Token: c.Token()}), relay
}
