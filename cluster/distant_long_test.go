//go:build long

package cluster

import (
	"testing"
	"time"
)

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
