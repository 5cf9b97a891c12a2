package cluster

import (
	"context"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// A paused leader may not know that another leader was elected and acknowledged a send. It must not
// return an empty receive, or answer a read. The test uses a long leader lease, so that the old leader
// does not step down.
func TestFormerLeaderDoesNotReturnEmptyReceive(t *testing.T) {
	t.Parallel()
	virtual(t, "wal", 3, func(c *Config) {
		c.Heartbeat, c.LeaderLease = 5*time.Second, time.Second
		if c.NodeName == name(0) {
			c.Heartbeat, c.LeaderLease = 20*time.Second, 19*time.Second
		}
	}, func(c *virtualCluster) {
		t := c.t
		if c.leader() != 0 {
			t.Fatal("the founder does not lead")
		}
		c.createQueue(0, "q")
		old := c.nodes[0].replica.Load().Leadership()
		c.network.isolate(address(0))
		eventually(t, "another leader", func() bool {
			l := c.nodes[1].replica.Load().Leadership()
			if l == nil {
				l = c.nodes[2].replica.Load().Leadership()
			}
			return l != nil && l.Term() > old.Term()
		})
		c.send(1, "q", "job")
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		result, err := c.nodes[0].Receive(ctx, receiveCommand("q", 1), 0)
		ctx, cancel = context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		read, readErr := c.nodes[0].Read(ctx, &fsmpb.Query{Principal: admin, Op: &fsmpb.Query_GetQueue{GetQueue: &fsmpb.GetQueue{Name: "q"}}})
		if c.nodes[0].replica.Load().Leadership() != old {
			t.Fatal("the old leader has noticed before it was asked")
		}
		if err == nil {
			t.Errorf("the deposed leader answers %v", result)
		}
		if read != nil {
			t.Errorf("the deposed leader answers a read with %v, %v", read, readErr)
		}
	})
}
