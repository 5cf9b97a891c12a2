package cluster

import (
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/fsm/memory"
)

func TestDistantVoterKeepsUpWithLittleMemory(t *testing.T) {
	t.Parallel()
	virtual(t, "wal", 3, func(c *Config) { c.Memory = memory.Least }, func(c *virtualCluster) {
		c.lead(0)
		c.createQueue(0, "q")
		c.network.change(func() { c.network.far = address(2) })
		for range 300 {
			c.send(0, "q", "job")
		}
		last, began := c.nodes[0].replica.Load().LastIndex(), time.Now()
		c.await("the distant voter", func() bool { return c.nodes[2].replica.Load().LastIndex() >= last })
		if roundTrips := time.Since(began) / (2 * farDelay); roundTrips > 10 {
			t.Errorf("300 small entries take %d round trips", roundTrips)
		}
	})
}
