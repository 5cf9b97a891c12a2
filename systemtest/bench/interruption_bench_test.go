package bench

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/harness"
)

// delays collects durations from many goroutines.
type delays struct {
	mu  sync.Mutex
	all []time.Duration
}

func (d *delays) add(delay time.Duration) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.all = append(d.all, delay)
}

func (d *delays) report(b *testing.B) {
	slices.Sort(d.all)
	b.ReportMetric(0, "ns/op")
	for name, share := range map[string]float64{"p50-ms": 0.5, "p99-ms": 0.99, "max-ms": 1} {
		b.ReportMetric(d.all[int(share*float64(len(d.all)-1))].Seconds()*1000, name)
	}
}

// startBuilds starts three nodes with the interruptible queue "builds", and a worker at one of them.
// It returns a client of another node.
func startBuilds(b *testing.B, slots int, handler func(context.Context, client.Delivery) error) *client.Client {
	c := harness.StartNodes(b, harness.Program(b), 3)
	must(b, c.CreateQueue(b.Context(), "builds", client.QueueSettings{Interruptible: true, KeepFinished: 600}))
	connect := func(node int) *client.Client {
		return harness.NewClient(b, c, client.Config{URLs: c.URLs(node), Token: c.Token()})
	}
	worker, ended := connect(1), make(chan error)
	go func() { ended <- worker.Work(b.Context(), "builds", client.WorkerOptions{Concurrency: slots}, handler) }()
	b.Cleanup(func() {
		if err := <-ended; err != nil && !errors.Is(err, context.Canceled) {
			b.Error(err)
		}
	})
	return connect(2)
}

// BenchmarkReplacedBuild measures the time from the send of a replacement until the running job is
// interrupted. Each of 100 branches gets 5 pushes at random times. It needs -benchtime 1x.
func BenchmarkReplacedBuild(b *testing.B) {
	const branches, pushes = 100, 5
	events := map[string]chan struct{}{} // a build has begun, or was interrupted
	for i := range branches {
		events[fmt.Sprint("branch-", i)] = make(chan struct{}, 2)
	}
	api := startBuilds(b, branches, func(ctx context.Context, d client.Delivery) error {
		branch, isLast := strings.CutSuffix(d.Body, " last")
		events[branch] <- struct{}{}
		if isLast {
			return nil
		}
		<-ctx.Done()
		events[branch] <- struct{}{}
		return context.Cause(ctx)
	})
	var interruptions delays
	var pushing sync.WaitGroup
	for branch, event := range events {
		pushing.Go(func() {
			for i := range pushes + 1 {
				time.Sleep(rand.N(time.Second))
				push := client.Message{Body: branch, Key: branch, IfExists: client.IfExistsReplace}
				if i == pushes {
					push.Body += " last"
				}
				began := time.Now()
				if _, err := api.Send(b.Context(), "builds", push); err != nil {
					b.Error(err)
					return
				}
				if i > 0 {
					<-event
					interruptions.add(time.Since(began))
				}
				<-event
			}
		})
	}
	pushing.Wait()
	interruptions.report(b)
}
