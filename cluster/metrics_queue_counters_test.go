package cluster

import (
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/cluster/metrics"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// After a crash, a node has the state of its last flush, so its counters would fall.
func TestQueueCountersWaitUntilTheNodeHasCaughtUp(t *testing.T) {
	t.Parallel()
	virtual(t, "wal", 3, measured, func(c *virtualCluster) {
		c.lead(0)
		c.createTopic("events")
		c.send(0, "events", "m")
		c.nodes[2].eventually(c.t, "queue_published_messages_total", 1, "queue=events")
		c.crash(2)
		c.send(0, "events", "m")
		c.start(2) // The node is still isolated.
		time.Sleep(3 * time.Second)
		if value, ok := sample(c.t, c.nodes[2].registry(), "queue_published_messages_total"); ok {
			c.t.Errorf("a node that has not caught up reports %v", value)
		}
		c.network.heal(address(2))
		c.nodes[2].eventually(c.t, "queue_published_messages_total", 2, "queue=events")
	})
}

func TestCountersOfOtherQueuesShowOnlyIncreases(t *testing.T) {
	t.Parallel()
	virtual(t, "wal", 1, measured, func(c *virtualCluster) {
		var all sync.WaitGroup
		for i := range metrics.MaxQueueSeries {
			all.Go(func() { c.createQueue(0, fmt.Sprintf("m%04d", i)) })
		}
		all.Wait()
		time.Sleep(time.Second)
		shows := func(when string, want float64) {
			c.t.Helper()
			if got := c.nodes[0].must(c.t, "queue_published_messages_total", "queue=_other"); got != want {
				c.t.Errorf("%s, the counter is %v, want %v", when, got, want)
			}
		}
		publish := func(topics ...string) {
			for _, topic := range topics {
				c.send(0, topic, "m")
			}
		}
		for _, topic := range []string{"m0998-last-by-name", "y", "z"} {
			c.createTopic(topic)
		}
		publish("m0998-last-by-name", "y")
		shows("at the first scrape", 0)
		publish("y", "z")
		shows("after two messages", 2)
		c.propose(0, &fsmpb.Command{Op: &fsmpb.Command_DeleteQueue{DeleteQueue: &fsmpb.DeleteQueue{Name: "y"}}})
		publish("z")
		shows("after a queue has left the sum", 3)
		c.createQueue(0, "a")
		shows("after a queue has joined the sum", 3)
		publish("m0998-last-by-name")
		shows("after a message to that queue", 4)
	})
}

func (c *virtualCluster) createTopic(name string) {
	settings := &fsmpb.QueueSettings{Topic: 1, MaxLength: 10_000, DeduplicationWindowS: 300}
	c.propose(0, &fsmpb.Command{Op: &fsmpb.Command_CreateQueue{CreateQueue: &fsmpb.CreateQueue{Name: name, Settings: settings}}})
}
