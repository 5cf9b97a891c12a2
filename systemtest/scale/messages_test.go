//go:build system

package scale

import (
	"context"
	"flag"
	"fmt"
	"io/fs"
	"net/http"
	"path/filepath"
	"strconv"
	"syscall"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

var (
	messageCount = flag.Int("messages", 2_000_000, "messages of BenchmarkMessages, in whole millions up to 100,000,000")
	maxDiskGB    = flag.Int64("disk", 20, "GB of disk space for all nodes together, above which BenchmarkMessages fails")
)

// body returns the 16 bytes of the i-th message: its number, and a hash of it.
func body(i int) string { return fmt.Sprintf("%08x", i) + name(i)[1:] }

// BenchmarkMessages fills one queue to its max_length.
func BenchmarkMessages(b *testing.B) {
	const queue, batch, jobs = "jobs", client.MaxBatch, 100_000
	total := *messageCount
	if total <= 0 || total%1_000_000 != 0 {
		b.Fatalf("-messages is %d, and must be a multiple of 1000000", total)
	}
	c := start(b, *nodeCount)
	_, err := c.api.CreateQueue(b.Context(), queue, client.QueueSettings{MaxLength: int64(total), VisibilityTimeout: 600})
	must(b, err)
	ids := make([]string, total/batch) // of one message in each batch
	for tenth := range 10 {
		c.step(fmt.Sprintf("send, up to %d %%", 10*tenth+10), total/10, func() {
			c.each(len(ids)/10, 4, func(ctx context.Context, i int) error {
				i += tenth * len(ids) / 10
				messages := make([]client.Message, batch)
				for k := range messages {
					messages[k].Body = body(i*batch + k)
				}
				results, err := c.api.SendBatch(ctx, queue, messages)
				if err = firstError(results, err); err == nil {
					ids[i] = results[i%batch].MessageID
				}
				return err
			})
		})
		c.checkDisk()
	}
	c.rejects("/v1/queue/"+queue, `{"Action":"SendMessage","MessageBody":"one more"}`, http.StatusTooManyRequests, total)
	c.restart()
	c.expectQueues(1, int64(total))
	c.get("/metrics", `fastqueue_queue_messages{queue="jobs",state="ready"} `+strconv.FormatFloat(float64(total), 'g', -1, 64))
	c.step("read a sample by its ID", 1000, func() {
		c.each(1000, 8, func(ctx context.Context, i int) error {
			i = (i+1)*len(ids)/1000 - 1
			if m, err := c.api.PeekOne(ctx, queue, client.ByID(ids[i])); err != nil || m.Body != body(i*batch+i%batch) {
				return fmt.Errorf("message %s is %+v: %v", ids[i], m, err)
			}
			return nil
		})
	})
	c.step("receive and delete", jobs, func() {
		for got := range c.work(queue, jobs) {
			// Batches were sent at the same time, so their order can differ a little.
			if i, err := strconv.ParseInt(got[:8], 16, 64); err != nil || got != body(int(i)) || i >= 5*jobs {
				b.Fatalf("%q is not from the front of the queue", got)
			}
		}
	})
	c.expectQueues(1, int64(total-jobs))
	c.step("purge", 1, func() {
		_, err := c.api.PurgeQueue(b.Context(), queue)
		must(b, err)
	})
	c.expectQueues(1, 0)
	c.step("the next 30 seconds", 1, func() { nodes.Pause(b.Context(), 30*time.Second) })
	c.checkDisk()
}

// checkDisk prints the size of the data directories.
func (c *cluster) checkDisk() {
	var bytes int64
	for _, n := range c.Nodes {
		must(c.b, filepath.Walk(n.DataDir, func(_ string, info fs.FileInfo, err error) error {
			if err == nil { // nodes delete files in the meantime
				bytes += info.Sys().(*syscall.Stat_t).Blocks * 512
			}
			return nil
		}))
	}
	fmt.Printf("  %d MB on the disk of each node\n", bytes/1e6/int64(len(c.Nodes)))
	if bytes > *maxDiskGB*1e9 {
		c.b.Fatalf("the nodes use more than %d GB of disk space, which -disk allows", *maxDiskGB)
	}
}
