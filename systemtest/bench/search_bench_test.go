package bench

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/harness"
)

const (
	searchedQueues = 100
	ordersPerBatch = 1_000
	jobsPerOrder   = 10 // each in another queue
)

// BenchmarkFirstPage measures the time to find the jobs of one order by their label, in 100 queues
// on three nodes. It measures with a hundredth of the jobs, and again with all of them. Their number
// comes from a flag such as -benchtime 10000000x.
func BenchmarkFirstPage(b *testing.B) {
	const round = ordersPerBatch * jobsPerOrder
	if b.N < round {
		return // the testing package first runs it with 1
	}
	c := harness.StartBenchCluster(b, 3)
	api := harness.NewClient(b, c, client.Config{URLs: c.URLs(0), Token: c.Token()})
	for q := range searchedQueues {
		settings := client.QueueSettings{MaxLength: int64(b.N), Labels: []string{"order"}}
		must(b, c.CreateQueue(b.Context(), fmt.Sprint("shop.", q), settings))
	}
	all := b.N / round
	few := max(1, all/100)
	sendOrders(b, api, 0, few*jobsPerOrder)
	small, _ := timeFirstPages(b, api, few*ordersPerBatch)
	sendOrders(b, api, few*jobsPerOrder, all*jobsPerOrder)
	compacting, _ := timeFirstPages(b, api, all*ordersPerBatch)
	time.Sleep(30 * time.Second) // the compactions of three nodes take both CPUs after so many sends
	large, slowest := timeFirstPages(b, api, all*ordersPerBatch)
	b.ReportMetric(compacting, "compacting-ms/page")
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(small, "hundredth-ms/page")
	b.ReportMetric(large, "ms/page")
	b.ReportMetric(slowest, "p99-ms/page")
	b.ReportMetric(large/small, "ratio")
}

func orderLabel(order int) map[string]client.Attribute {
	return map[string]client.Attribute{"order": client.StringAttribute(fmt.Sprint(order))}
}

// sendOrders sends the batches from first to below end. Ten successive batches have the same orders.
func sendOrders(b *testing.B, api *client.Client, first, end int) {
	var next atomic.Int64
	var sending sync.WaitGroup
	next.Store(int64(first))
	for range 8 {
		sending.Go(func() {
			for batch := int(next.Add(1) - 1); batch < end; batch = int(next.Add(1) - 1) {
				jobs := make([]client.Message, ordersPerBatch)
				for i := range jobs {
					jobs[i] = client.Message{Body: `{"total":1999}`, Attributes: orderLabel(batch/jobsPerOrder*ordersPerBatch + i)}
				}
				if _, err := api.SendBatch(b.Context(), fmt.Sprint("shop.", batch%searchedQueues), jobs); err != nil {
					b.Error(err)
					return
				}
			}
		})
	}
	if sending.Wait(); b.Failed() {
		b.FailNow()
	}
}

// timeFirstPages searches for random orders, and returns the median and the 99th percentile in ms.
func timeFirstPages(b *testing.B, api *client.Client, orders int) (middle, slowest float64) {
	random, times := rand.New(rand.NewPCG(1, 2)), make([]float64, 1_000)
	for i := range times {
		filter, found, start := client.Filter{Attributes: orderLabel(random.IntN(orders))}, 0, time.Now()
		for _, err := range api.Jobs(b.Context(), filter) {
			must(b, err)
			found++
		}
		times[i] = time.Since(start).Seconds() * 1e3
		if found != jobsPerOrder {
			b.Fatalf("%v has %d jobs, want %d", filter.Attributes, found, jobsPerOrder)
		}
	}
	slices.Sort(times)
	return median(times), times[len(times)*99/100]
}
