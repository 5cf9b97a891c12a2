//go:build system

package scale

import (
	"context"
	"fmt"
	"net/http"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

// The limits of docs/limits.md.
const maxQueues, maxSets = 100_000, 100_000

// callers is the number of calls that run at the same time.
const callers = 128

// name returns the i-th name. Like real names, they are not created in the order in which they are sorted.
func name(i int) string { return fmt.Sprintf("n%08x", uint32(i)*2654435761) }

// queuesWithSeries counts the 1,000 oldest queues and the first 1,000 by name, which overlap.
func (c *cluster) queuesWithSeries() int {
	_, text := c.request(c.Nodes[0], http.MethodGet, "/metrics", "")
	n := strings.Count(text, "fastqueue_queue_paused{")
	if n < 1_000 || n > 2_000 {
		c.b.Fatalf("%d queues have their own series", n)
	}
	return n
}

func BenchmarkQueues(b *testing.B) {
	atBothSizes(b, maxQueues, func(c *cluster, queues int) {
		c.step("create a queue", queues, func() { c.createQueues(queues) })
		if queues == maxQueues {
			c.rejects("/v1/queues", `{"name":"one-more"}`, http.StatusConflict, queues)
		}
		c.step("send to each", queues, func() {
			c.each(queues, callers, func(ctx context.Context, i int) error {
				_, err := c.api.Send(ctx, name(i), client.Message{Body: name(i)})
				return err
			})
		})
		c.idle()
		c.restart()
		c.step("list, for each queue", queues, func() { c.expectQueues(queues, 1) })
		c.get("/metrics", fmt.Sprintf(`fastqueue_queue_messages{queue="_other",state="ready"} %d`, queues-c.queuesWithSeries()))
		c.get("/v1/history", fmt.Sprintf(`"ready":%d`, queues))
		c.step("export, for each queue", queues, func() { c.export(queues) })
		c.step("receive and delete", queues, func() {
			c.each(queues, callers, func(ctx context.Context, i int) error {
				got, err := c.api.Receive(ctx, name(i), client.ReceiveOptions{Wait: 20 * time.Second})
				if err != nil || len(got) != 1 || got[0].Body != name(i) {
					return fmt.Errorf("received %v: %v", got, err)
				}
				return c.api.Delete(ctx, name(i), got[0].ReceiptHandle)
			})
		})
		c.expectQueues(queues, 0)
		c.step("delete a queue", queues, func() {
			c.each(queues, callers, surely(func(ctx context.Context, i int) error { return c.api.DeleteQueue(ctx, name(i)) }))
		})
		c.expectQueues(0, 0)
	})
}

func (c *cluster) createQueues(count int) {
	c.each(count, callers, surely(func(ctx context.Context, i int) error {
		_, err := c.api.CreateQueue(ctx, name(i), client.QueueSettings{MaxLength: 1_000_000, VisibilityTimeout: 600})
		return err
	}))
}

// idle measures what a second costs in which no client does anything.
func (c *cluster) idle() {
	const seconds = 10
	c.step("an idle second", seconds, func() { nodes.Pause(c.b.Context(), seconds*time.Second) })
}

// expectQueues lists all queues. Each must have this number of messages.
func (c *cluster) expectQueues(want int, messages int64) {
	listed := 0
	for q, err := range c.api.EachQueue(c.b.Context(), client.QueueFilter{}) {
		if listed++; err != nil || q.MessageCount != messages {
			c.b.Fatalf("queue %s has %d messages, want %d: %v", q.Name, q.MessageCount, messages, err)
		}
	}
	if listed != want {
		c.b.Fatalf("%d queues are listed, want %d", listed, want)
	}
}

func (c *cluster) export(queues int) {
	must(c.b, c.LogIn(c.b.Context()))
	cmd := exec.CommandContext(c.b.Context(), c.Binary, "export")
	cmd.Env = []string{"FASTQUEUE_URL=" + c.Nodes[0].URL(), "FASTQUEUE_TOKEN=" + c.Token(), "XDG_CONFIG_HOME=" + c.b.TempDir()}
	out, err := cmd.CombinedOutput()
	if n := strings.Count(string(out), "visibility_timeout"); err != nil || n != queues {
		c.b.Fatalf("the export has %d queues: %v\n%.300s", n, err, out)
	}
}
