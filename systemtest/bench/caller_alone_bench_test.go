package bench

import (
	"context"
	"flag"
	"fmt"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/cmd/torture/nodes"
	"github.com/fastqueue/fastqueue/systemtest/harness"
)

var (
	aloneBase = flag.String("alone-base", "", "absolute path of a program that BenchmarkCallerAlone compares with")
	aloneTime = flag.Duration("alone-time", 80*time.Second, "measuring time of BenchmarkCallerAlone")
	aloneJobs = flag.Int64("alone-jobs", 15_000, "jobs in a round of BenchmarkCallerAlone")
)

const (
	aloneTeam  = "team-500"
	aloneQueue = aloneTeam + ".jobs"
)

// BenchmarkCallerAlone measures what quotas and fair turns cost a caller who has a cluster to itself.
// The clusters run short rounds in turn, and each ratio compares runs of the same round, so that a
// change in the machine's speed affects both sides. It needs -benchtime 1x.
func BenchmarkCallerAlone(b *testing.B) {
	var callers []*loneCaller
	if *aloneBase != "" {
		callers = append(callers, newLoneCaller(b, "base", *aloneBase))
	}
	limited := newLoneCaller(b, "1,000 quotas", harness.Program(b))
	limited.setQuotas(1_000)
	callers = append(callers, newLoneCaller(b, "no quota", harness.Program(b)), limited)
	for _, c := range callers {
		c.runJobs() // warms up
	}
	for began, round := time.Now(), 0; round == 0 || time.Since(began) < *aloneTime; round++ {
		for i := range callers {
			callers[(round+i)%len(callers)].measureRound()
		}
	}
	fmt.Printf("\n\nMedians of %d rounds (quartiles; 95 %% confidence interval of the median):\n\n", len(limited.rates))
	fmt.Print("| Cluster | Jobs a second | CPU µs of the nodes for a job |\n|---|--:|--:|\n")
	for _, c := range callers {
		fmt.Printf("| %s | %s | %s |\n", c.name, spread(c.rates, 0), spread(c.cpuMicros, 1))
	}
	for i, base := range callers {
		for _, c := range callers[i+1:] {
			fmt.Printf("| %s ÷ %s | %s | %s |\n", c.name, base.name,
				spread(ratios(c.rates, base.rates), 3), spread(ratios(c.cpuMicros, base.cpuMicros), 3))
		}
	}
	fmt.Println()
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(median(ratios(limited.rates, callers[0].rates)), "rate-ratio")
	b.ReportMetric(median(ratios(limited.cpuMicros, callers[0].cpuMicros)), "cpu-ratio")
}

func ratios(values, bases []float64) (result []float64) {
	for i, value := range values {
		result = append(result, value/bases[i])
	}
	return result
}

// spread formats the median, the quartiles and a confidence interval. Among n independent values,
// the true median is within √n ranks of the middle in about 95 % of all runs.
func spread(values []float64, decimals int) string {
	sorted, n := slices.Sorted(slices.Values(values)), len(values)
	without := func(outer int) string {
		return fmt.Sprintf("%.*f–%.*f", decimals, sorted[outer], decimals, sorted[n-1-outer])
	}
	unlikely := max(0, int(float64(n-1)/2-math.Sqrt(float64(n))))
	return fmt.Sprintf("%.*f (%s; %s)", decimals, median(values), without(n/4), without(unlikely))
}

// loneCaller is the only API key of a cluster. Its producers use a follower and its worker uses the
// leader, so that both paths count.
type loneCaller struct {
	b                *testing.B
	name             string
	cluster          *nodes.Cluster
	producer, worker *client.Client
	rates, cpuMicros []float64 // of each round
}

func newLoneCaller(b *testing.B, name, binary string) *loneCaller {
	c := harness.StartNodes(b, binary, 3)
	must(b, c.CreateQueue(b.Context(), aloneQueue, client.QueueSettings{}))
	leader, err := c.WaitLeader(b.Context())
	must(b, err)
	key := teamKey(b, c, aloneTeam)
	connect := func(n *nodes.Node) *client.Client {
		return harness.NewClient(b, c, client.Config{URLs: []string{n.URL()}, APIKey: key.Key})
	}
	return &loneCaller{
		b: b, name: name, cluster: c, producer: connect(c.Others(leader)[0]), worker: connect(leader),
	}
}

func (c *loneCaller) setQuotas(count int) {
	ctx, admin := c.b.Context(), harness.AdminClient(c.b, c.cluster)
	limits := client.QuotaUpdate{MaxBytes: new(int64(largeQuota)), MaxObjects: new(int64(100))}
	concurrently(c.b, count, func(i int) error {
		_, err := admin.SetQuota(ctx, fmt.Sprintf("team-%d.", i), limits)
		return err
	})
	list, err := admin.Quotas(ctx)
	must(c.b, err)
	applies := slices.ContainsFunc(list.Quotas, func(q client.Quota) bool { return q.Objects == 1 })
	if len(list.Quotas) != count || !applies {
		c.b.Fatalf("the cluster has %d quotas; one applies: %t", len(list.Quotas), applies)
	}
}

// clusterCPU avoids /metrics, whose own cost grows with the number of quotas.
func clusterCPU(b *testing.B, c *nodes.Cluster) (seconds float64) {
	for _, n := range c.Nodes {
		seconds += processCPU(b, n.Process())
	}
	return seconds
}

// cpuWhenIdle waits up to two seconds for the end of background work, such as a compaction, which
// would slow the next measurement. It returns the CPU seconds of the nodes.
func cpuWhenIdle(b *testing.B, c *nodes.Cluster) float64 {
	used := clusterCPU(b, c)
	for range 50 {
		time.Sleep(40 * time.Millisecond)
		previous := used
		used = clusterCPU(b, c)
		if used-previous < 0.015 { // at most one clock tick
			break
		}
	}
	return used
}

func (c *loneCaller) measureRound() {
	jobs, cpuBefore := float64(*aloneJobs), clusterCPU(c.b, c.cluster)
	c.rates = append(c.rates, jobs/c.runJobs().Seconds())
	if q, err := c.worker.Queue(c.b.Context(), aloneQueue); err != nil || q.MessageCount != 0 {
		c.b.Fatalf("%d jobs are left: %v", q.MessageCount, err)
	}
	c.cpuMicros = append(c.cpuMicros, (cpuWhenIdle(c.b, c.cluster)-cpuBefore)*1e6/jobs)
}

// runJobs sends and finishes the jobs of a round, and returns the time until the last one ran.
func (c *loneCaller) runJobs() (took time.Duration) {
	const producers, workers = 256, 256
	ctx, stop := context.WithTimeout(c.b.Context(), harness.Patience)
	defer stop()
	job, began := client.Message{Body: randomText(100)}, time.Now()
	var sent, ran atomic.Int64
	var sending sync.WaitGroup
	for range producers {
		sending.Go(func() {
			for sent.Add(1) <= *aloneJobs && ctx.Err() == nil {
				if _, err := c.producer.Send(c.b.Context(), aloneQueue, job); err != nil {
					c.b.Error(err)
					stop()
				}
			}
		})
	}
	options := client.WorkerOptions{Concurrency: workers}
	err := c.worker.Work(ctx, aloneQueue, options, func(context.Context, client.Delivery) error {
		if ran.Add(1) == *aloneJobs {
			took = time.Since(began)
			stop()
		}
		return nil
	})
	stop()
	sending.Wait()
	if err != nil || ran.Load() != *aloneJobs {
		c.b.Fatalf("%d of %d jobs ran: %v", ran.Load(), *aloneJobs, err)
	}
	return took
}
