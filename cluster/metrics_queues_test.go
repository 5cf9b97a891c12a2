package cluster

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"

	"github.com/fastqueue/fastqueue/cluster/metrics"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

func TestQueueMetrics(t *testing.T) {
	t.Parallel()
	var later atomic.Int64
	virtual(t, "bolt", 1, func(c *Config) {
		measured(c)
		c.Wall = func() time.Time { return time.Now().Add(time.Duration(later.Load())) }
	}, func(c *virtualCluster) {
		t := c.t
		n := c.nodes[0]
		c.createQueue(0, "idle")
		c.createQueue(0, "orders")
		for range 3 {
			c.send(0, "orders", "m")
		}
		delayed := sendCommand("orders", "m")
		delayed.GetSendMessage().Messages[0].DelayS = new(uint32(900))
		c.propose(0, delayed)
		c.receive(0, "orders", 1, 0)
		want := `# HELP fastqueue_queue_max_length Maximum number of messages in the queue.
# TYPE fastqueue_queue_max_length gauge
fastqueue_queue_max_length{queue="idle"} 1e+06
fastqueue_queue_max_length{queue="orders"} 1e+06
# HELP fastqueue_queue_messages Messages in the queue by state: delayed, ready, leased or dead.
# TYPE fastqueue_queue_messages gauge
fastqueue_queue_messages{queue="idle",state="dead"} 0
fastqueue_queue_messages{queue="idle",state="delayed"} 0
fastqueue_queue_messages{queue="idle",state="leased"} 0
fastqueue_queue_messages{queue="idle",state="ready"} 0
fastqueue_queue_messages{queue="orders",state="dead"} 0
fastqueue_queue_messages{queue="orders",state="delayed"} 1
fastqueue_queue_messages{queue="orders",state="leased"} 1
fastqueue_queue_messages{queue="orders",state="ready"} 2
`
		if err := testutil.GatherAndCompare(n.registry(), strings.NewReader(want), "fastqueue_queue_messages", "fastqueue_queue_max_length"); err != nil {
			t.Error(err)
		}
		later.Store(int64(100 * time.Second))
		if age := n.must(t, "queue_oldest_message_age_seconds", "queue=orders"); age < 100 || age > 100+testDeadline.Seconds() {
			t.Errorf("the oldest message was sent %v seconds ago, want 100 and a little", age)
		}
		if age := n.must(t, "queue_oldest_message_age_seconds", "queue=idle"); age != 0 {
			t.Errorf("the oldest message of an empty queue is %v seconds old", age)
		}
	})
}

func TestSkippingScheduleMetrics(t *testing.T) {
	t.Parallel()
	virtual(t, "bolt", 1, measured, func(c *virtualCluster) {
		c.createQueue(0, "q")
		const planned = 1 << 42 // so late that the leader does not fire it
		message := &fsmpb.NewMessage{Key: "cron", IfExists: fsmpb.IfExists_IGNORE}
		schedule := &fsmpb.Schedule{Name: "s", Queue: "q", Message: message, NextMs: planned}
		c.propose(0, &fsmpb.Command{Op: &fsmpb.Command_CreateSchedule{CreateSchedule: &fsmpb.CreateSchedule{Schedule: schedule}}})
		for run := range int64(2) {
			fire := &fsmpb.FireSchedule{Name: "s", PlannedMs: planned + run, NextMs: planned + run + 1}
			c.propose(0, &fsmpb.Command{Op: &fsmpb.Command_FireSchedule{FireSchedule: fire}})
			series, err := testutil.GatherAndCount(c.nodes[0].registry(), "fastqueue_queue_schedules_skipping")
			if err != nil || series != int(run) {
				c.t.Errorf("after run %d, there are %d series: %v", run, series, err)
			}
		}
	})
}

func TestTopicMetrics(t *testing.T) {
	t.Parallel()
	virtual(t, "bolt", 1, measured, func(c *virtualCluster) {
		create := func(name string, s *fsmpb.QueueSettings) {
			s.DeduplicationWindowS = 300
			c.propose(0, &fsmpb.Command{Op: &fsmpb.Command_CreateQueue{CreateQueue: &fsmpb.CreateQueue{Name: name, Settings: s}}})
		}
		c.createQueue(0, "plain")
		create("events", &fsmpb.QueueSettings{Topic: 1, MaxLength: 10_000})
		c.send(0, "events", "unheard")
		create("mail", &fsmpb.QueueSettings{Topics: []string{"events"}, MaxLength: 9})
		create("cache", &fsmpb.QueueSettings{Topics: []string{"events"}, MaxLength: 1, DeleteWhenIdleS: 3_600})
		c.send(0, "events", "a")
		c.send(0, "events", "b")
		want := `# HELP fastqueue_queue_missed_messages_total Messages that a subscriber could not take. A topic counts those of its temporary subscribers.
# TYPE fastqueue_queue_missed_messages_total counter
fastqueue_queue_missed_messages_total{queue="events"} 1
fastqueue_queue_missed_messages_total{queue="mail"} 0
# HELP fastqueue_queue_published_messages_total Messages that the topic has accepted. Topics only.
# TYPE fastqueue_queue_published_messages_total counter
fastqueue_queue_published_messages_total{queue="events"} 3
# HELP fastqueue_queue_unheard_messages_total Published messages that found no subscriber. Topics only.
# TYPE fastqueue_queue_unheard_messages_total counter
fastqueue_queue_unheard_messages_total{queue="events"} 1
`
		if err := testutil.GatherAndCompare(c.nodes[0].registry(), strings.NewReader(want), "fastqueue_queue_missed_messages_total",
			"fastqueue_queue_published_messages_total", "fastqueue_queue_unheard_messages_total"); err != nil {
			c.t.Error(err)
		}
	})
}

// TestLongPollMetrics checks that the leader counts long polls, whichever node has the client's
// connection.
func TestLongPollMetrics(t *testing.T) {
	t.Parallel()
	virtual(t, "bolt", 2, measured, func(c *virtualCluster) {
		t := c.t
		leads := c.leader()
		leader, follower := c.nodes[leads], c.nodes[1-leads]
		c.createQueue(leads, "q")
		var done sync.WaitGroup
		for _, through := range []*testNode{leader, follower} {
			done.Go(func() {
				ctx, cancel := context.WithTimeout(context.Background(), testDeadline)
				defer cancel()
				if _, err := through.Receive(ctx, receiveCommand("q", 1), testDeadline); err != nil {
					t.Error(err)
				}
			})
		}
		leader.eventually(t, "queue_long_polls", 2, "queue=q")
		if v, ok := sample(t, follower.registry(), "queue_long_polls"); ok {
			t.Errorf("a node that does not lead knows of %v waiting receives", v)
		}
		c.send(leads, "q", "a")
		leader.eventually(t, "queue_long_polls", 1, "queue=q")
		c.send(leads, "q", "b")
		leader.eventually(t, "queue_long_polls", 0, "queue=q")
		done.Wait()
	})
}

// TestQueueSeriesAreLimited checks that queues above the limit share one series, including a queue
// with the name of that series.
func TestQueueSeriesAreLimited(t *testing.T) {
	t.Parallel()
	virtual(t, "wal", 1, measured, func(c *virtualCluster) {
		t := c.t
		n := c.nodes[0]
		var all sync.WaitGroup
		for i := range 20 {
			all.Go(func() {
				for j := range 50 {
					c.createQueue(0, fmt.Sprintf("a%03d", i*50+j))
				}
			})
		}
		all.Wait()
		for _, extra := range []string{metrics.OtherQueues, "z1", "z2"} {
			c.createQueue(0, extra)
			c.send(0, extra, "m")
		}
		count := func(g prometheus.Gatherer) int {
			t.Helper()
			series, err := testutil.GatherAndCount(g, "fastqueue_queue_max_length")
			if err != nil {
				t.Fatal(err)
			}
			return series
		}
		if got := count(n.registry()); got != metrics.MaxQueueSeries+1 {
			t.Errorf("%d queues have series, want %d and the sum of the others", got, metrics.MaxQueueSeries)
		}
		if got := n.must(t, "queue_messages", "queue=_other", "state=ready"); got != 3 {
			t.Errorf("the others hold %v messages, want 3", got)
		}
		if got := n.must(t, "queue_max_length", "queue=_other"); got != 3_000_000 {
			t.Errorf("the others may hold %v messages, want 3,000,000", got)
		}

		some := prometheus.NewRegistry()
		some.MustRegister(n.QueueMetrics(func(queue string) bool { return strings.HasPrefix(queue, "z") }))
		if got := count(some); got != 2 {
			t.Errorf("%d series, want those of z1 and z2", got)
		}
		if got, ok := sample(t, some, "queue_messages", "queue=z2", "state=ready"); !ok || got != 1 {
			t.Errorf("z2 holds %v messages, want 1", got)
		}
	})
}
