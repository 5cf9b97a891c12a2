package bench

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/harness"
)

// BenchmarkSignalLatency compares the median time from a signal to the continued handler with that from a send to the start of
// its job. Both take turns, one at a time.
func BenchmarkSignalLatency(b *testing.B) {
	c := harness.StartBenchCluster(b, 3)
	config := client.Config{URLs: c.URLs(0), Token: c.Token()}
	api, worker := harness.NewClient(b, c, config), harness.NewClient(b, c, config)
	ctx, stop := context.WithCancel(b.Context())
	var working sync.WaitGroup
	defer working.Wait()
	defer stop()
	reached := make(chan time.Time, 1)
	working.Go(func() {
		defer close(reached)
		err := worker.Work(ctx, "jobs", client.WorkerOptions{Concurrency: 2}, func(ctx context.Context, d client.Delivery) error {
			reached <- time.Now()
			_, err := client.WaitFor[bool](ctx, d, "approval", client.Forever)
			return err
		})
		if err != nil {
			b.Error(err)
		}
	})
	until := func(isReached func(client.QueueDetails) bool) {
		for q, err := api.Queue(ctx, "jobs"); err != nil || !isReached(q); q, err = api.Queue(ctx, "jobs") {
			must(b, err)
		}
	}
	var starts, wakes []float64
	for b.Loop() {
		began := time.Now()
		sent, err := api.Send(ctx, "jobs", client.Message{Body: "job"})
		must(b, err)
		starts = append(starts, (<-reached).Sub(began).Seconds())
		until(func(q client.QueueDetails) bool { return q.Waiting == 1 })
		began = time.Now()
		_, err = api.Signal(ctx, "jobs", client.ByID(sent.MessageID), "approval", "true")
		must(b, err)
		wakes = append(wakes, (<-reached).Sub(began).Seconds())
		until(func(q client.QueueDetails) bool { return q.MessageCount == 0 })
	}
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(median(starts)*1e6, "start-µs")
	b.ReportMetric(median(wakes)*1e6, "signal-µs")
	b.ReportMetric(median(wakes)/median(starts), "ratio")
}
