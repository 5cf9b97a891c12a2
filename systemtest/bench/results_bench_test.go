package bench

import (
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/admin"
	"github.com/fastqueue/fastqueue/systemtest/harness"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

// These benchmarks take their size from a flag such as -benchtime 10000x.

// BenchmarkJobCPU measures the CPU time that three nodes need to store, deliver and finish a job.
func BenchmarkJobCPU(b *testing.B) {
	body := strings.Repeat("b", 100)
	b.Run("plain", func(b *testing.B) { measureJobs(b, client.Message{Body: body}) })
	b.Run("keyed", func(b *testing.B) { measureJobs(b, client.Message{Body: body, Key: "order-"}) })
	b.Run("kept", func(b *testing.B) { measureJobs(b, client.Message{Body: body, Keep: time.Hour}) })
	b.Run("set", func(b *testing.B) { measureJobs(b, client.Message{Body: body, Set: "all"}) })
}

func measureJobs(b *testing.B, job client.Message) {
	const producers, workers, backlog, resultBytes = 256, 256, 4096, 256
	c := harness.StartBenchCluster(b, 3)
	api := harness.NewClient(b, c, client.Config{URLs: c.URLs(0), Token: c.Token()})
	if job.Set != "" {
		_, err := api.CreateSet(b.Context(), job.Set, client.SetSettings{Queue: "jobs"})
		must(b, err)
	}
	var texts strings.Builder // results are parts of it, so that they differ
	for texts.Len() < 4<<20 {
		texts.WriteString(rand.Text())
	}
	ctx, stop := context.WithCancel(b.Context())
	defer stop()
	var sent, ran atomic.Int64
	var sending sync.WaitGroup
	open := make(chan bool, backlog) // keeps the queue equally short in all runs
	nodesBefore, clientBefore := nodesCPU(b, c), ownCPU(b)
	b.ResetTimer()
	for range producers {
		sending.Go(func() {
			for n := sent.Add(1); n <= int64(b.N); n = sent.Add(1) {
				job := job
				if job.Key != "" {
					job.Key += strconv.FormatInt(n, 10)
				}
				select {
				case open <- true:
				case <-ctx.Done():
					return
				}
				if _, err := api.Send(b.Context(), "jobs", job); err != nil {
					b.Error(err)
					stop()
				}
			}
		})
	}
	err := api.Work(ctx, "jobs", client.WorkerOptions{Concurrency: workers}, func(_ context.Context, d client.Delivery) error {
		n := int(ran.Add(1))
		if job.Keep > 0 {
			d.SetResult(texts.String()[n*resultBytes%(4<<20):][:resultBytes])
		}
		if n <= b.N {
			<-open
		}
		if n == b.N {
			stop()
		}
		return nil
	})
	stop()
	sending.Wait()
	b.StopTimer()
	ofClient := ownCPU(b) - clientBefore
	ofNodes := nodesCPU(b, c) - nodesBefore
	must(b, err)
	checkJobsAreDone(b, c, job)
	b.ReportMetric(ofNodes*1e6/float64(b.N), "nodes-µs/job")
	b.ReportMetric((ofNodes+ofClient)*1e6/float64(b.N), "all-µs/job")
}

func checkJobsAreDone(b *testing.B, c *nodes.Cluster, job client.Message) {
	api := c.Nodes[0].API()
	q, err := api.Queue(b.Context(), "jobs")
	if err != nil || q.MessageCount != 0 {
		b.Fatalf("%d messages are left: %v", q.MessageCount, err)
	}
	if kept := nodeMetrics(b, c.Nodes[0])(`fastqueue_queue_finished_jobs{queue="jobs"}`); kept > 0 != (job.Keep > 0) {
		b.Fatalf("%.0f jobs are kept", kept)
	}
	if job.Set != "" {
		if set, err := api.Set(b.Context(), job.Set); err != nil || set.Done != int64(b.N) {
			b.Fatalf("the set is %+v: %v", set, err)
		}
	}
}

// nodesCPU returns the CPU seconds of all nodes.
func nodesCPU(b *testing.B, c *nodes.Cluster) (seconds float64) {
	for _, n := range c.Nodes {
		seconds += nodeMetrics(b, n)("process_cpu_seconds_total")
	}
	return seconds
}

// ownCPU returns the CPU seconds of this process.
func ownCPU(b *testing.B) float64 {
	var usage syscall.Rusage
	must(b, syscall.Getrusage(syscall.RUSAGE_SELF, &usage))
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano()).Seconds()
}

// BenchmarkResultLatency compares the median time from a send to the result of its job with that of a send. Both take turns, one at a time.
func BenchmarkResultLatency(b *testing.B) {
	for offset, through := range []string{"leader", "follower"} {
		b.Run(through, func(b *testing.B) {
			c := harness.StartBenchCluster(b, 3)
			must(b, c.CreateQueue(b.Context(), "sends", client.QueueSettings{}))
			leader, err := c.WaitLeader(b.Context())
			must(b, err)
			config := client.Config{URLs: c.URLs(slices.Index(c.Nodes, leader) + offset), Token: c.Token()}
			api, worker := harness.NewClient(b, c, config), harness.NewClient(b, c, config)
			ctx, stop := context.WithCancel(b.Context())
			var working sync.WaitGroup
			defer working.Wait()
			defer stop()
			working.Go(func() {
				defer stop()
				if err := worker.Work(ctx, "jobs", client.WorkerOptions{}, echo); err != nil {
					b.Error(err)
				}
			})
			var sends, results []float64
			for b.Loop() {
				began := time.Now()
				_, err := api.Send(ctx, "sends", client.Message{Body: "job"})
				must(b, err)
				sends, began = append(sends, time.Since(began).Seconds()), time.Now()
				sent, err := api.Send(ctx, "jobs", client.Message{Body: "job", Keep: time.Hour})
				must(b, err)
				job, err := api.Wait(ctx, "jobs", client.ByID(sent.MessageID), client.WaitOptions{})
				if err != nil || job.Result != "job" {
					b.Fatalf("the result is %q: %v", job.Result, err)
				}
				results = append(results, time.Since(began).Seconds())
			}
			b.ReportMetric(0, "ns/op")
			b.ReportMetric(median(sends)*1e6, "send-µs")
			b.ReportMetric(median(results)*1e6, "result-µs")
			b.ReportMetric(median(results)/median(sends), "ratio")
		})
	}
}

func echo(_ context.Context, d client.Delivery) error {
	d.SetResult(d.Body)
	return nil
}

func median(values []float64) float64 { return slices.Sorted(slices.Values(values))[len(values)/2] }

// BenchmarkWaitingCallers measures the memory that one node needs for callers that wait for different jobs, above that of their idle
// connections. 10,000 callers need a limit of 20,000 open files.
func BenchmarkWaitingCallers(b *testing.B) {
	b.Run("http", func(b *testing.B) { measureWaits(b, client.OnlyHTTP) })
	b.Run("stream", func(b *testing.B) { measureWaits(b, client.OnlyStream) })
}

func measureWaits(b *testing.B, protocol client.Protocol) {
	c := harness.StartBenchCluster(b, 1)
	node := c.Nodes[0]
	jobs := sendKeptJobs(b, node.API(), b.N+1)
	finished := jobs[b.N]
	must(b, node.API().Cancel(b.Context(), "jobs", finished))
	callers := make([]*client.Client, b.N)
	var key string
	for i := range callers {
		if i%2500 == 0 { // one API key gets only a part of the waits of a node
			created, err := admin.New(node.API()).CreateAPIKey(b.Context(), fmt.Sprint("callers-", i), []string{"receive jobs"}, 0)
			must(b, err)
			key = created.Key
		}
		callers[i] = harness.NewClient(b, c, client.Config{URLs: c.URLs(0), APIKey: key, Protocol: protocol})
	}
	var connecting sync.WaitGroup
	for some := range slices.Chunk(callers, b.N/50+1) { // side by side, because clients close connections that stay idle
		connecting.Go(func() {
			for _, caller := range some {
				if _, err := caller.Wait(b.Context(), "jobs", finished, client.WaitOptions{}); err != nil {
					b.Error(err)
					return
				}
			}
		})
	}
	connecting.Wait()
	// Many callers need time to renew their waits twice. The testing package first tries a single one.
	period := min(45*time.Second, time.Duration(b.N)*25*time.Millisecond)
	idle := peakMemory(b, node, period/9)

	ctx, stop := context.WithCancel(b.Context())
	var waiting sync.WaitGroup
	defer waiting.Wait()
	defer stop()
	for i, caller := range callers {
		waiting.Go(func() {
			if _, err := caller.Wait(ctx, "jobs", jobs[i], client.WaitOptions{}); ctx.Err() == nil {
				b.Errorf("the wait of caller %d has ended: %v", i, err)
				stop()
			}
		})
	}
	must(b, nodes.Until(ctx, harness.Patience, "all callers wait", func() error {
		if n := nodeMetrics(b, node)("fastqueue_waits"); int(n) != b.N {
			return fmt.Errorf("%.0f waits", n)
		}
		return nil
	}))
	busy := peakMemory(b, node, period)
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(idle["MB"], "idle-MB")
	for unit := range busy {
		b.ReportMetric(busy[unit]-idle[unit], "more-"+unit)
	}
}

func sendKeptJobs(b *testing.B, api *client.Client, count int) (jobs []client.Ref) {
	for batch := range slices.Chunk(slices.Repeat([]client.Message{{Body: "job", Keep: time.Hour}}, count), client.MaxBatch) {
		results, err := api.SendBatch(b.Context(), "jobs", batch)
		must(b, err)
		for _, r := range results {
			jobs = append(jobs, client.ByID(r.MessageID))
		}
	}
	return jobs
}

// peakMemory returns the most megabytes that a node with b.N connections uses during a period: in all, for stacks, and for the heap
// with its garbage.
func peakMemory(b *testing.B, node *nodes.Node, period time.Duration) map[string]float64 {
	peak := map[string]float64{}
	for range 20 {
		nodes.Pause(b.Context(), period/20)
		metric := nodeMetrics(b, node)
		if files := metric("process_open_fds"); int(files) < b.N {
			b.Fatalf("the node has %.0f open files for %d callers", files, b.N)
		}
		for unit, name := range map[string]string{
			"MB": "process_resident_memory_bytes", "stack-MB": "go_memstats_stack_inuse_bytes", "heap-MB": "go_memstats_heap_inuse_bytes",
		} {
			peak[unit] = max(peak[unit], metric(name)/1e6)
		}
	}
	return peak
}
