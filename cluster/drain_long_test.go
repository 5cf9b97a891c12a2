//go:build long

package cluster

import (
	"testing"
	"time"
)

func TestNodeDrainsBeforeItsRemoval(t *testing.T) {
	t.Parallel()
	for _, leaving := range []int{0, 2} { // the leader, and a follower
		virtual(t, "wal", 3, withDrainTime, func(c *virtualCluster) {
			c.lead(0)
			c.createQueue(0, "q")
			removed := make(chan error, 1)
			go func() { removed <- c.nodes[1].RemoveMember(c.t.Context(), name(leaving)) }()
			c.await("the node to refuse the load balancer", func() bool { return len(c.nodes[leaving].Ready()) > 0 && c.nodes[leaving].Draining() })
			for range 9 {
				time.Sleep(time.Second / 2)
				if err := c.trySend(leaving); err != nil {
					c.t.Errorf("a send fails during the drain time: %v", err)
				}
			}
			if err := <-removed; err != nil {
				c.t.Fatal(err)
			}
			time.Sleep(2 * removalPatience)
			if reasons := c.nodes[leaving].Ready(); len(reasons) != 1 || reasons[0] != removedText {
				c.t.Errorf("the removed node says %q", reasons)
			}
		})
	}
}
