package bench

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/harness"
)

const (
	limiterCustomers = 20
	limiterPhase     = 20 * time.Second
	fastJob, slowJob = 200 * time.Millisecond, 3 * time.Second
)

// BenchmarkSlowMember measures the rate that a member of a limiter keeps beside a slow member, and
// after an operator has paused that member. The limiter allows one job for each customer.
func BenchmarkSlowMember(b *testing.B) {
	c := harness.StartBenchCluster(b, 1)
	api := harness.NewClient(b, c, client.Config{URLs: c.URLs(0), Token: c.Token()})
	_, err := api.CreateQueue(b.Context(), "accounts", client.QueueSettings{Limiter: true, MaxLeasedPerGroup: 1})
	must(b, err)
	for _, member := range []string{"fast", "slow"} {
		_, err := api.CreateQueue(b.Context(), member, client.QueueSettings{LimitedBy: "accounts"})
		must(b, err)
	}
	pauseSlow := func(paused bool) {
		_, err := api.UpdateQueue(b.Context(), "slow", client.QueueUpdate{Paused: &paused})
		must(b, err)
	}
	pauseSlow(true)

	ctx, stop := context.WithCancel(b.Context())
	var working sync.WaitGroup
	defer working.Wait()
	defer stop()
	work := func(queue string, slots int, length time.Duration) (ended *atomic.Int64) {
		worker, ended := harness.NewClient(b, c, client.Config{URLs: c.URLs(0), Token: c.Token()}), new(atomic.Int64)
		working.Go(func() {
			err := worker.Work(ctx, queue, client.WorkerOptions{Concurrency: slots}, func(context.Context, client.Delivery) error {
				time.Sleep(length)
				ended.Add(1)
				return nil
			})
			if err != nil {
				b.Error(err)
			}
		})
		return ended
	}
	fast, slow := work("fast", limiterCustomers+5, fastJob), work("slow", 1, slowJob)
	measure := func() (fastJobs, slowJobs float64) {
		fastBefore, slowBefore := fast.Load(), slow.Load()
		time.Sleep(limiterPhase)
		return float64(fast.Load() - fastBefore), float64(slow.Load() - slowBefore)
	}

	var rates, besideSlow, besidePaused, slowShares []float64
	for b.Loop() {
		sendToCustomers(b, api, "fast", int(4*limiterPhase/fastJob))
		sendToCustomers(b, api, "slow", 2)
		alone, _ := measure()
		pauseSlow(false)
		shared, slowJobs := measure()
		pauseSlow(true)
		paused, _ := measure()
		rates, slowShares = append(rates, alone/limiterPhase.Seconds()), append(slowShares, slowJobs/float64(limiterPhase/slowJob))
		besideSlow, besidePaused = append(besideSlow, shared/alone), append(besidePaused, paused/alone)
	}
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(median(rates), "alone-jobs/s")
	b.ReportMetric(median(besideSlow), "beside-slow")
	b.ReportMetric(median(besidePaused), "beside-paused")
	b.ReportMetric(median(slowShares), "slow-share")
}

func sendToCustomers(b *testing.B, api *client.Client, queue string, jobsEach int) {
	messages := make([]client.Message, limiterCustomers)
	for i := range messages {
		messages[i] = client.Message{Body: "job", Group: fmt.Sprint("customer", i)}
	}
	for range jobsEach {
		results, err := api.SendBatch(b.Context(), queue, messages)
		must(b, err)
		for _, r := range results {
			must(b, r.Err)
		}
	}
}
