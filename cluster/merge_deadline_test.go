package cluster

import (
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/cluster/logstore"
)

// onSlowDisks runs a test on a cluster with the queue q, whose leader is node 0.
func onSlowDisks(t *testing.T, sync time.Duration, test func(*virtualCluster)) {
	var delay atomic.Int64
	virtual(t, "wal", 3, func(c *Config) {
		c.wrapLog = func(s logstore.Store) logstore.Store { return delayedStore{s, &delay} }
	}, func(c *virtualCluster) {
		c.lead(0)
		c.createQueue(0, "q")
		delay.Store(int64(sync))
		defer delay.Store(0)
		test(c)
	})
}

func TestPartTimesOutWithoutTheOthers(t *testing.T) {
	t.Parallel()
	onSlowDisks(t, time.Second, func(c *virtualCluster) {
		c.merge(1, "", sendOperation(1), testDeadline)
		time.Sleep(10 * time.Millisecond)
		began := time.Now()
		expired := c.merge(1, "", sendOperation(2), 500*time.Millisecond)
		old := c.merge(1, "", sendOperation(3), 1200*time.Millisecond)
		young := c.merge(1, "", sendOperation(4), 2500*time.Millisecond)
		if r := <-expired; r.err == nil || r.err.Unknown {
			c.t.Errorf("the part that has expired in the lane has the result %+v", r)
		}
		if r := <-old; r.err == nil || !r.err.Unknown || time.Since(began) > 1500*time.Millisecond {
			c.t.Errorf("the old part has the result %+v after %s", r, time.Since(began))
		}
		if r := <-young; r.err != nil {
			c.t.Errorf("the young part fails: %v", r.err)
		}
		if got := c.receive(0, "q", 10, 0); !slices.Equal(got, []string{"1", "3", "4"}) {
			c.t.Errorf("the queue has %q", got)
		}
	})
}
