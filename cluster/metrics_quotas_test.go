package cluster

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/cluster/metrics"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

func TestQuotaMetrics(t *testing.T) {
	t.Parallel()
	virtual(t, "wal", 1, measured, func(c *virtualCluster) {
		n := c.nodes[0]
		c.createQueue(0, "ads.jobs")
		for range 3 {
			c.send(0, "ads.jobs", strings.Repeat("x", 1_000))
		}
		c.receive(0, "ads.jobs", 1, 0)
		put := &fsmpb.PutQuota{Prefix: "ads.", MaxBytes: new(int64(9_000)), MaxObjects: new(int64(7)), Full: new(true)}
		open := float64(c.propose(0, &fsmpb.Command{Op: &fsmpb.Command_PutQuota{PutQuota: put}}).GetQuota().GetOpenBytes())
		if open < 3_000 {
			c.t.Fatalf("the quota has %v bytes", open)
		}
		for series, want := range map[string]float64{
			"queue_bytes queue=ads.jobs state=open": open, "queue_bytes state=finished": 0,
			"quota_bytes prefix=ads. state=open": open, "quota_bytes state=finished": 0,
			"queue_demand": 3, "queue_stalled": 0, "queue_held_back_jobs": 0,
			"quota_max_bytes": 9_000, "quota_objects": 1, "quota_max_objects": 7, "quota_full": 1, "quota_trimming": 0,
		} {
			words := strings.Fields(series)
			if got := n.must(c.t, words[0], words[1:]...); got != want {
				c.t.Errorf("%s is %v, want %v", series, got, want)
			}
		}
	})
}

func TestBlockedQueuesHaveAMetric(t *testing.T) {
	t.Parallel()
	virtual(t, "wal", 1, measured, func(c *virtualCluster) {
		c.createQueue(0, "ads.full")
		c.send(0, "ads.full", "job")
		put := &fsmpb.PutQuota{Prefix: "ads.", MaxBytes: new(int64(1))}
		c.propose(0, &fsmpb.Command{Op: &fsmpb.Command_PutQuota{PutQuota: put}})
		for _, queue := range []string{"jobs", metrics.OtherQueues} {
			c.createQueue(0, queue)
			c.send(0, queue, "job")
			got := c.propose(0, receiveCommand(queue, 1)).GetReceive()
			end := &fsmpb.DeleteMessage{
				Queue:    queue,
				Receipts: []*fsmpb.Receipt{{Queue: got.Queue, Number: got.Deliveries[0].Number, Delivery: 1}},
				Send:     []*fsmpb.QueuedMessage{{Queue: "ads.full", Message: messageOfSize(1)}},
			}
			command := &fsmpb.Command{Principal: admin, Op: &fsmpb.Command_DeleteMessage{DeleteMessage: end}}
			if _, err := c.proposeWithin(0, command, time.Second); err == nil {
				c.t.Fatal("the follow-up job has room")
			}
			c.nodes[0].must(c.t, "queue_blocked", "queue="+queue, "full_queue=ads.full", "limit=max_bytes", "prefix=ads.")
		}
	})
}

func TestOldQueuesKeepTheirSeries(t *testing.T) {
	t.Parallel()
	virtual(t, "wal", 1, measured, func(c *virtualCluster) {
		c.createQueue(0, "billing.jobs")
		time.Sleep(time.Second)
		var all sync.WaitGroup
		for i := range metrics.MaxQueueSeries {
			all.Go(func() { c.createQueue(0, fmt.Sprint("ads.", i)) })
		}
		all.Wait()
		time.Sleep(time.Second)
		c.createQueue(0, "billing.new")
		for _, queue := range []string{"billing.jobs", "ads.999", metrics.OtherQueues} {
			if got := c.nodes[0].must(c.t, "queue_max_length", "queue="+queue); got != 1e6 {
				c.t.Errorf("%s may hold %v messages, want those of one queue", queue, got)
			}
		}
	})
}
