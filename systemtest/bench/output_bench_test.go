package bench

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/harness"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

// BenchmarkLiveOutput measures how long a line takes to its reader, while jobs write 10 lines a
// second each. Give it the number of jobs as in -benchtime 1000x.
func BenchmarkLiveOutput(b *testing.B) {
	const linesOfJob = 150
	c := harness.StartBenchCluster(b, 3)
	api := harness.NewClient(b, c, client.Config{URLs: c.URLs(0), Token: c.Token()})
	began, delays := time.Now(), make([][]time.Duration, b.N)
	var readers sync.WaitGroup
	for i := range b.N {
		sent, err := api.Send(b.Context(), "jobs", client.Message{Body: "build", Keep: time.Hour})
		must(b, err)
		readers.Go(func() { delays[i] = delaysOfLines(b, api, sent.MessageID, began) })
	}
	nodesBefore, clientBefore := nodesCPU(b, c), ownCPU(b)
	options := client.WorkerOptions{Concurrency: b.N, UntilEmpty: true}
	must(b, api.Work(b.Context(), "jobs", options, func(ctx context.Context, d client.Delivery) error {
		nodes.Pause(ctx, rand.N(time.Second)) // real jobs do not write at the same moment
		ticker := time.NewTicker(100 * time.Millisecond)
		defer ticker.Stop()
		for range linesOfJob {
			<-ticker.C
			if _, err := fmt.Fprintf(d.Output(), "%-79s\n", time.Since(began)); err != nil {
				return err
			}
		}
		return nil
	}))
	readers.Wait()
	all := slices.Sorted(slices.Values(slices.Concat(delays...)))
	if len(all) != b.N*linesOfJob {
		b.Fatalf("%d of %d lines have arrived", len(all), b.N*linesOfJob)
	}
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(all[len(all)/2].Seconds()*1000, "median-ms")
	b.ReportMetric(all[len(all)*99/100].Seconds()*1000, "p99-ms")
	b.ReportMetric((nodesCPU(b, c)-nodesBefore)*1e6/float64(len(all)), "nodes-µs/line")
	b.ReportMetric((ownCPU(b)-clientBefore)*1e6/float64(len(all)), "client-µs/line")
}

// delaysOfLines follows a job whose lines have the time since began.
func delaysOfLines(b *testing.B, api *client.Client, id string, began time.Time) (delays []time.Duration) {
	for chunk, err := range api.Output(b.Context(), "jobs", client.ByID(id), 0) {
		if err != nil {
			b.Error(err)
		}
		for line := range strings.FieldsSeq(chunk.Text) {
			if written, err := time.ParseDuration(line); err == nil {
				delays = append(delays, time.Since(began)-written)
			}
		}
	}
	return delays
}
