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

func TestDistantCommitsOfOneStreamOverlap(t *testing.T) {
	acrossZones(t, func(c *virtualCluster) {
		c.createQueue(0, "other") // so that no empty request is due soon
		time.Sleep(2 * zoneDelay)
		follower := c.nodes[1].replica.Load()
		before := follower.LastIndex()
		c.network.hold(address(1), address(0), true)
		c.network.hold(address(2), address(0), true)
		var parts []<-chan partResult
		for number := range 6 {
			parts = append(parts, c.merge(0, "s", sendOperation(number+1), testDeadline))
			time.Sleep(2 * zoneDelay)
		}
		if got := follower.LastIndex() - before; got != 4 || len(parts[0]) > 0 {
			c.t.Errorf("without its responses, a follower gets %d entries, and %d are confirmed", got, len(parts[0]))
		}
		c.network.hold(address(1), address(0), false)
		c.network.hold(address(2), address(0), false)
		c.wantStoredInOrder(parts)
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

func TestDistantStreamKeepsItsOrderThroughRetries(t *testing.T) {
	t.Parallel()
	for name, fault := range map[string]func(*virtualCluster){
		"the leader crashes": func(c *virtualCluster) { c.crash(0) },
		"connections break": func(c *virtualCluster) {
			c.network.isolate(address(0))
			c.network.heal(address(0))
		},
		"the leadership moves": func(c *virtualCluster) {
			go func() {
				if _, err := c.nodes[0].TransferLeadership(c.t.Context(), name(2)); err != nil {
					c.t.Error(err)
				}
			}()
		},
	} {
		t.Run(name, func(t *testing.T) {
			acrossZones(t, func(c *virtualCluster) {
				var parts []<-chan partResult
				for number := range 60 {
					if number == 20 {
						fault(c)
					}
					parts = append(parts, c.merge(1, "s", sendOperation(number+1), testDeadline))
					time.Sleep(zoneDelay / 2)
				}
				c.wantStoredInOrder(parts)
				time.Sleep(time.Second)
			})
		})
	}
}

// Raft passes only 64 entries to a pipeline for each new entry or timeout.
func TestPipelineCatchesUpWithoutNewEntries(t *testing.T) {
	acrossZones(t, func(c *virtualCluster) {
		c.network.change(func() { c.network.delay = time.Millisecond })
		c.network.hold(address(2), address(0), true)
		for i := range 200 {
			c.send(0, "q", incompressible(1+i/197*700_000))
		}
		leader, follower := c.nodes[0].replica.Load(), c.nodes[2].replica.Load()
		if behind := leader.LastIndex() - follower.LastIndex(); behind < 150 {
			c.t.Fatalf("the follower is only %d entries behind", behind)
		}
		c.network.hold(address(2), address(0), false)
		time.Sleep(100 * time.Millisecond)
		if behind := leader.LastIndex() - follower.LastIndex(); behind > 0 {
			c.t.Errorf("the follower is still %d entries behind", behind)
		}
	})
}

func TestPipelineGivesWayToSnapshot(t *testing.T) {
	acrossZones(t, func(c *virtualCluster) {
		c.crash(2)
		time.Sleep(10 * time.Second)
		c.makeState(0, 1)
		c.restart(2)
		c.crash(1)
		c.send(0, "q", "needs the third node")
	})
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
