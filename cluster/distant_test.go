package cluster

import (
	"fmt"
	"slices"
	"testing"
	"time"
)

const zoneDelay = 10 * time.Millisecond

// acrossZones runs a test with the queue q on three distant nodes, of which the first one leads.
func acrossZones(t *testing.T, test func(*virtualCluster)) {
	t.Parallel()
	virtual(t, "bolt", 3, shortLogs, func(c *virtualCluster) {
		c.createQueue(0, "q")
		time.Sleep(2 * time.Second)
		if slices.ContainsFunc(c.nodes, (*testNode).IsDistant) {
			c.t.Fatal("nodes without a delay are distant")
		}
		c.network.change(func() { c.network.delay = zoneDelay })
		for i := range c.nodes { // they forget that they were near
			c.crash(i)
			c.restart(i)
		}
		time.Sleep(5 * time.Second)
		c.lead(0)
		for _, n := range c.nodes {
			c.await("a node knows its distance", n.IsDistant)
		}
		time.Sleep(time.Second)
		test(c)
	})
}

func (c *virtualCluster) wantStoredInOrder(parts []<-chan partResult) {
	c.t.Helper()
	var want []string
	for i, part := range parts {
		if r := <-part; r.err != nil || r.results[0].Error != nil {
			c.t.Fatalf("send %d has the result %+v", i+1, r)
		}
		want = append(want, fmt.Sprint(i+1))
	}
	if got := c.receive(1, "q", 1000, 0); !slices.Equal(got, want) {
		c.t.Errorf("the queue has %q", got)
	}
}

// If each overtaken command waited for its predecessor, 20 sends would need 20 commits in a row.
func TestOvertakenSendsShareOneCommand(t *testing.T) {
	acrossZones(t, func(c *virtualCluster) {
		c.network.hold(address(1), address(0), true)
		var parts []<-chan partResult
		for number := range 20 {
			parts = append(parts, c.merge(1, "s", sendOperation(number+1), testDeadline))
			time.Sleep(3 * time.Millisecond)
		}
		c.network.isolate(address(1))
		c.network.hold(address(1), address(0), false)
		c.network.heal(address(1))
		c.await("the first result", func() bool { return len(parts[0]) > 0 })
		began := time.Now()
		c.await("the last result", func() bool { return len(parts[19]) > 0 })
		if took := time.Since(began); took > 20*zoneDelay {
			c.t.Errorf("the other sends took %s of virtual time", took)
		}
		c.wantStoredInOrder(parts)
	})
}
