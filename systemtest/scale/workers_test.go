//go:build system

package scale

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/coder/websocket"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/admin"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

// Each worker is a Go client with its own stream. 10,000 of them need a limit of 20,000 open files.

func BenchmarkWorkersOfOneQueue(b *testing.B) {
	atBothSizes(b, 10_000, func(c *cluster, workers int) { measureWorkers(c, workers, 1) })
}

func BenchmarkWorkersOfOwnQueues(b *testing.B) {
	atBothSizes(b, 10_000, func(c *cluster, workers int) { measureWorkers(c, workers, workers) })
}

func measureWorkers(c *cluster, workers, queues int) {
	const jobs = 20_000
	defer slog.SetLogLoggerLevel(slog.SetLogLoggerLevel(slog.LevelError)) // each worker warns of each kill
	c.createQueues(queues)
	ctx, stop := context.WithCancel(c.b.Context())
	var working sync.WaitGroup
	defer working.Wait()
	defer stop()
	var ran sync.Map // the bodies of the jobs
	var distinct atomic.Int64
	job := func(_ context.Context, d client.Delivery) error {
		if _, again := ran.LoadOrStore(d.Body, true); !again {
			distinct.Add(1)
		}
		return nil
	}
	sent := 0
	runJobs := func(count int) {
		c.each(count, callers, func(ctx context.Context, i int) error {
			_, err := c.api.Send(ctx, name(i%queues), client.Message{Body: strconv.Itoa(sent + i)})
			return err
		})
		sent += count
		c.waitFor("jobs that have run", sent, func() int { return int(distinct.Load()) })
	}
	c.step("start a worker", workers, func() {
		for i := range workers {
			api := c.connect(i, client.OnlyStream)
			working.Go(func() {
				if err := api.Work(ctx, name(i%queues), client.WorkerOptions{}, job); err != nil {
					c.b.Errorf("worker %d: %v", i, err)
				}
			})
		}
		c.waitFor("subscriptions", workers, c.subscriptions)
	})
	c.idle()
	c.step("a job", jobs, func() { runJobs(jobs) })
	c.step("show a queue", 1000, func() {
		c.each(1000, 8, func(ctx context.Context, i int) error {
			_, err := c.api.Queue(ctx, name(i%queues))
			return err
		})
	})
	c.get("/metrics", "fastqueue_subscriptions")
	c.step("list the workers", 1, func() {
		if list, err := admin.New(c.api).Workers(ctx, name(0)); err != nil || len(list.Workers) != workers/queues {
			c.b.Fatalf("%d workers are listed: %v", len(list.Workers), err)
		}
	})
	c.step("kill the leader, per worker", workers, func() {
		leader, err := c.WaitLeader(ctx)
		must(c.b, err)
		began := time.Now()
		c.kill(leader)
		if len(c.Nodes) == 1 {
			must(c.b, leader.Start())
		}
		runJobs(1)
		fmt.Printf("  the first job ran %.1f s after the kill\n", time.Since(began).Seconds())
		c.waitFor("subscriptions", workers, c.subscriptions)
		if !leader.Running() {
			must(c.b, leader.Start())
		}
		must(c.b, leader.WaitReady(ctx))
	})
	c.step("a job afterwards", jobs, func() { runJobs(jobs) })
	c.restart()
	c.step("reconnect, per worker", workers, func() { c.waitFor("subscriptions", workers, c.subscriptions) })
	runJobs(workers)
	c.waitFor("messages", 0, c.messages)
}

// subscriptions counts the workers at the nodes that are running.
func (c *cluster) subscriptions() (sum int) {
	for _, n := range c.Nodes {
		if n.Running() {
			nodes.Pause(c.b.Context(), 200*time.Millisecond)
			_, page := c.request(n, http.MethodGet, "/metrics", "")
			count, _ := strconv.Atoi(after(page, "\nfastqueue_subscriptions ")) // a busy node can respond with an error
			sum += count
		}
	}
	return sum
}

// messages counts the messages of all queues.
func (c *cluster) messages() (sum int) {
	for q, err := range c.api.EachQueue(c.b.Context(), client.QueueFilter{}) {
		must(c.b, err)
		sum += int(q.MessageCount)
	}
	return sum
}

// BenchmarkStreamLimit opens streams with one API key until a node rejects one. Requests must still work then.
func BenchmarkStreamLimit(b *testing.B) {
	c := start(b, 1)
	for open := 0; ; open++ {
		began := time.Now()
		ws, response, err := websocket.Dial(b.Context(), fmt.Sprintf("%s/v1/stream?session=stream-limit-%08d", c.Nodes[0].URL(), open),
			&websocket.DialOptions{Subprotocols: []string{"fastqueue.v1"}, HTTPHeader: http.Header{"X-Api-Key": {c.key}}})
		if err == nil {
			b.Cleanup(func() { _ = ws.CloseNow() })
			continue
		}
		if response == nil {
			b.Fatalf("after %d streams: %v", open, err)
		}
		text, err := io.ReadAll(response.Body)
		if err != nil || response.StatusCode != http.StatusServiceUnavailable || !strings.Contains(string(text), fmt.Sprintf("and %d for one", open)) {
			b.Fatalf("after %d streams: %s %s %v", open, response.Status, text, err)
		}
		fmt.Printf("  one more, after %v: %d %s", time.Since(began).Round(100*time.Microsecond), response.StatusCode, text)
		c.get("/v1/queues", "queues")
		return
	}
}
