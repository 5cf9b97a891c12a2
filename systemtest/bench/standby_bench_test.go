//go:build system

package bench

import (
	"context"
	"crypto/rand"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/admin"
	"github.com/fastqueue/fastqueue/systemtest/harness"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
	link "github.com/fastqueue/fastqueue/systemtest/torture/proxy"
)

const (
	standbyDelay = 40 * time.Millisecond // in each direction
	standbyRate  = 5_000                 // jobs a second
)

// twoSites has three voters, and a standby behind a proxy.
type twoSites struct {
	*nodes.Cluster
	b       *testing.B
	api     *client.Client
	standby *nodes.Node
	link    *link.Proxy
	bodies  string // messages are parts of it, so that they differ
}

func newTwoSites(b *testing.B) *twoSites {
	s := &twoSites{b: b, Cluster: harness.StartNodes(b, harness.Program(b), 3, "--metrics-open")}
	must(b, s.CreateQueue(b.Context(), "jobs", client.QueueSettings{}))
	s.api = harness.NewClient(b, s.Cluster, client.Config{URLs: s.URLs(0), Token: s.Token()})
	var err error
	s.standby, err = s.Add("--standby", "--metrics-open")
	must(b, err)
	s.Drop(s.standby)
	s.link, err = link.Listen("127.0.0.1:0", link.To(s.standby.Peer), 1)
	must(b, err)
	b.Cleanup(func() { must(b, s.link.Close()) })
	s.standby.Flags = append(s.standby.Flags, "--advertise-cluster="+s.link.Addr())
	var texts strings.Builder
	for texts.Len() < 4<<20+256 {
		texts.WriteString(rand.Text())
	}
	s.bodies = texts.String()
	return s
}

func (s *twoSites) message(n int) client.Message {
	return client.Message{Body: s.bodies[n*256%(4<<20):][:256]}
}

// startStandby returns when the standby has all that the leader has.
func (s *twoSites) startStandby() {
	s.link.Set(link.Late(standbyDelay, 0))
	must(s.b, s.standby.Start())
	must(s.b, s.standby.Process().WaitOutput(s.b.Context(), "joined"))
	s.lag()
}

func (s *twoSites) applied(n *nodes.Node) float64 {
	const name = "fastqueue_raft_applied_index"
	_, page, err := n.Get("/metrics")
	must(s.b, err)
	index, err := strconv.ParseFloat(strings.TrimSpace(strings.TrimPrefix(harness.Line(page, name), name)), 64)
	must(s.b, err)
	return index
}

// lag returns how long the standby takes to apply what the first voter has applied now. The result is up to 50 ms too high.
func (s *twoSites) lag() time.Duration {
	began, goal := time.Now(), s.applied(s.Nodes[0])
	for s.applied(s.standby) < goal {
		if time.Sleep(50 * time.Millisecond); time.Since(began) > nodes.CatchUpTimeout {
			s.b.Fatal("the standby does not catch up")
		}
	}
	return time.Since(began)
}

// sendSteadily sends standbyRate messages a second while a function runs, however slow the cluster is. It returns their p99 in ms.
func (s *twoSites) sendSteadily(while func()) float64 {
	var mu sync.Mutex
	var latencies []float64
	var sending sync.WaitGroup
	ctx, stop := context.WithCancel(s.b.Context())
	sending.Go(func() {
		for began, n := time.Now(), 0; ctx.Err() == nil; n++ {
			time.Sleep(time.Until(began.Add(time.Duration(n) * time.Second / standbyRate)))
			sending.Go(func() {
				sent := time.Now()
				if _, err := s.api.Send(s.b.Context(), "jobs", s.message(n)); err != nil {
					s.b.Error(err)
				}
				mu.Lock()
				defer mu.Unlock()
				latencies = append(latencies, time.Since(sent).Seconds()*1e3)
			})
		}
	})
	func() { defer sending.Wait(); defer stop(); while() }()
	slices.Sort(latencies)
	return latencies[len(latencies)*99/100]
}

// work runs a worker that finishes each job at once, until the benchmark ends.
func (s *twoSites) work() {
	var working sync.WaitGroup
	s.b.Cleanup(working.Wait)
	api := harness.NewClient(s.b, s.Cluster, client.Config{URLs: s.URLs(0), Token: s.Token()})
	working.Go(func() {
		err := api.Work(s.b.Context(), "jobs", client.WorkerOptions{Concurrency: 512}, func(context.Context, client.Delivery) error { return nil })
		if err != nil {
			s.b.Error(err)
		}
	})
}

// fill sends messages as fast as the cluster takes them.
func (s *twoSites) fill(messages int) {
	const callers = 1_000
	var sending sync.WaitGroup
	for caller := range callers {
		sending.Go(func() {
			for n := caller; n < messages; n += callers {
				if _, err := s.api.Send(s.b.Context(), "jobs", s.message(n)); err != nil {
					s.b.Error(err)
					return
				}
			}
		})
	}
	sending.Wait()
}

// BenchmarkStandby measures the lag of a standby, its effect on the voters, and the switch to it. It needs -benchtime 1x.
func BenchmarkStandby(b *testing.B) {
	b.Run("lag", benchmarkStandbyLag)
	b.Run("voters", benchmarkStandbyFaults)
	b.Run("switch", benchmarkStandbySwitch)
}

func benchmarkStandbyLag(b *testing.B) {
	s := newTwoSites(b)
	s.startStandby()
	s.work()
	var lags []float64
	s.sendSteadily(func() {
		for range 40 {
			time.Sleep(250 * time.Millisecond)
			lags = append(lags, s.lag().Seconds())
		}
	})
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(median(lags), "median-s")
	b.ReportMetric(slices.Max(lags), "max-s")
}

// benchmarkStandbyFaults reports the median of the rounds for each state of the standby. The two states without one show the noise.
func benchmarkStandbyFaults(b *testing.B) {
	const rounds, length = 7, 2500 * time.Millisecond
	s := newTwoSites(b)
	s.work()
	slow := link.Rule{Delay: standbyDelay, BytesPerSecond: 256 << 10} // a fifth of the bodies
	states := []struct {
		name  string
		begin func()
	}{
		{"none", func() {}},
		{"following", s.startStandby},
		{"slow", func() { s.link.Set(slow, slow) }},
		{"frozen", func() { s.link.Set(link.Late(standbyDelay, 0)); must(b, s.standby.Pause()) }},
		{"gone", func() { must(b, s.standby.Kill()) }},
		{"removed", func() { must(b, admin.New(s.api).RemoveMember(b.Context(), s.standby.Name)); must(b, s.standby.Wipe()) }},
	}
	p99 := map[string][]float64{}
	s.sendSteadily(func() { time.Sleep(length) }) // warms up
	for range rounds {
		for _, state := range states {
			state.begin()
			p99[state.name] = append(p99[state.name], s.sendSteadily(func() { time.Sleep(length) }))
		}
	}
	b.ReportMetric(0, "ns/op")
	for _, state := range states {
		b.Logf("%s: %.1f", state.name, p99[state.name])
		b.ReportMetric(median(p99[state.name]), state.name+"-p99-ms")
	}
}

// benchmarkStandbySwitch lets the standby miss most of a million messages, and then loses the voters.
func benchmarkStandbySwitch(b *testing.B) {
	const messages, missed = 1_000_000, 900_000
	s := newTwoSites(b)
	s.startStandby()
	must(b, s.standby.Kill())
	s.fill(missed)
	began := time.Now()
	s.startStandby()
	b.ReportMetric(time.Since(began).Seconds(), "catch-up-s")
	s.fill(messages - missed)
	s.lag()

	began = time.Now()
	for _, n := range s.Nodes {
		must(b, n.Kill())
	}
	must(b, s.standby.Terminate())
	_, err := s.standby.Process().Wait(b.Context())
	must(b, err)
	second, err := nodes.New(s.Binary, b.TempDir(), 1)
	must(b, err)
	defer second.Close()
	n := second.Nodes[0]
	restore := exec.CommandContext(b.Context(), s.Binary, "restore", s.standby.DataDir, "--paused", "--data-dir", n.DataDir, "--node-name", n.Name)
	restore.Env = append(os.Environ(), harness.Environment()...)
	if out, err := restore.CombinedOutput(); err != nil || !strings.Contains(string(out), fmt.Sprint("(", messages, " ready")) {
		b.Fatalf("%v\n%s", err, out)
	}
	b.ReportMetric(time.Since(began).Seconds(), "restored-s")
	must(b, second.Open(b.Context()))
	_, err = admin.New(n.API()).ResumeCluster(b.Context())
	must(b, err)
	if jobs, err := n.API().Receive(b.Context(), "jobs", client.ReceiveOptions{Max: 1}); err != nil || len(jobs) != 1 {
		b.Fatalf("the second site delivers %d jobs: %v", len(jobs), err)
	}
	b.ReportMetric(time.Since(began).Seconds(), "first-job-s")
	b.ReportMetric(0, "ns/op")
}
