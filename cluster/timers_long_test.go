//go:build long

package cluster

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/fsm/limits"
)

// readyAfter returns how long it takes until a queue has a ready message, as the current leader
// sees it.
func (c *virtualCluster) readyAfter(began time.Time, queue string, limit time.Duration) time.Duration {
	for time.Since(began) < limit {
		for _, n := range c.nodes {
			if n.Node == nil || n.replica.Load().Leadership() == nil {
				continue
			}
			if ready, _ := n.FSM().ReadyMessages(queue); ready > 0 {
				return time.Since(began)
			}
		}
		time.Sleep(time.Millisecond)
	}
	return limit
}

// Without requests, only the ticks of the leader end delays and leases. A new leader must continue
// with them.
func TestLeasesAndDelaysExpireOnTime(t *testing.T) {
	t.Parallel()
	for _, crash := range []bool{false, true} {
		virtual(t, "bolt", 3, nil, func(c *virtualCluster) {
			c.createQueue(0, "delayed")
			c.createQueue(0, "leased")
			began := time.Now()
			delayed := sendCommand("delayed", "job")
			delayed.GetSendMessage().Messages[0].DelayS = new(uint32(20))
			c.propose(0, delayed)
			c.send(0, "leased", "job")
			if got := c.receive(1, "leased", 1, 0); len(got) != 1 { // for 30 s
				c.t.Fatalf("received %q", got)
			}
			late := 20 * time.Millisecond
			if crash {
				time.Sleep(19 * time.Second)
				c.crash(c.leader())
				late = 3 * time.Second // an election
			}
			between(c.t, "the delay is over", c.readyAfter(began, "delayed", time.Minute), 20*time.Second, 20*time.Second+late)
			between(c.t, "the lease has ended", c.readyAfter(began, "leased", time.Minute), 30*time.Second, 30*time.Second+20*time.Millisecond)
		})
	}
}

// A long poll ends when its client asked for it, even if it has to start again with another leader.
func TestLongPollEndsOnTime(t *testing.T) {
	t.Parallel()
	for _, what := range []string{"nothing happens", "the leader is lost", "another node is lost"} {
		virtual(t, "bolt", 3, nil, func(c *virtualCluster) {
			c.createQueue(0, "q")
			leader := c.leader()
			via := (leader + 1) % 3
			began := time.Now()
			switch what {
			case "the leader is lost":
				time.AfterFunc(5*time.Second, func() { c.crash(leader) })
			case "another node is lost":
				time.AfterFunc(5*time.Second, func() { c.crash((leader + 2) % 3) })
			}
			if got := c.receive(via, "q", 1, limits.MaxWait); len(got) != 0 {
				c.t.Errorf("%s: received %q", what, got)
			}
			between(c.t, what+": the poll ends", time.Since(began), limits.MaxWait-time.Millisecond, limits.MaxWait+50*time.Millisecond)
		})
	}
}

// The state time must follow the correct clocks, even if the leader's clock is wrong or is set
// during its term.
func TestStateTimeFollowsCorrectClocks(t *testing.T) {
	t.Parallel()
	var wrong atomic.Int64
	wrong.Store(int64(-time.Hour))
	virtual(t, "bolt", 3, func(c *Config) {
		if c.NodeName == name(1) {
			c.Wall = func() time.Time { return time.Now().Add(time.Duration(wrong.Load())) }
		}
	}, func(c *virtualCluster) {
		c.createQueue(0, "q")
		last := int64(0)
		check := func(what string) {
			t.Helper()
			leader := c.leader()
			c.send(leader, "q", "job") // an entry with the current time
			now := c.nodes[leader].FSM().Now()
			if ahead := now - time.Now().UnixMilli(); now < last || ahead < -100 || ahead > 10 {
				c.t.Errorf("%s: the state's clock is %d ms ahead, and was at %d before %d", what, ahead, last, now)
			}
			last = now
		}
		for round := range 6 {
			check("in a term")
			time.Sleep(25 * time.Second)
			wrong.Store(-wrong.Load())
			check("after the wrong clock was set")
			time.Sleep(25 * time.Second)
			leader := c.leader()
			if round%2 == 0 && leader != 1 {
				ctx, cancel := context.WithTimeout(context.Background(), testDeadline)
				if _, err := c.nodes[leader].TransferLeadership(ctx, name(1)); err != nil {
					c.t.Fatal(err)
				}
				cancel()
				check("after the leadership went to the wrong clock")
				continue
			}
			c.crash(leader)
			check("after a crash")
			c.restart(leader)
		}
	})
}

// The leader fails while another node's clock is an hour slow. The new leader must not start its
// term at the time of the last entry, because leases of this term would expire early in the next.
func TestNewTermIgnoresSlowClock(t *testing.T) {
	t.Parallel()
	virtual(t, "bolt", 3, func(c *Config) {
		if c.NodeName == name(1) {
			c.Wall = func() time.Time { return time.Now().Add(-time.Hour) }
		}
	}, func(c *virtualCluster) {
		c.createQueue(0, "q")
		// Either survivor can win an election, so the test continues until the slow node has won.
		for elections, slowWins := 0, 0; elections < 4 || slowWins == 0; elections++ {
			if elections == 40 {
				c.t.Fatalf("the node with the slow clock has won none of %d elections", elections)
			}
			time.Sleep(5 * time.Second)
			leader := c.leader()
			if leader == 1 {
				ctx, cancel := context.WithTimeout(context.Background(), testDeadline)
				if _, err := c.nodes[1].TransferLeadership(ctx, name(0)); err != nil {
					c.t.Fatal(err)
				}
				cancel()
				leader = c.leader()
			}
			time.Sleep(5 * time.Second)
			c.crash(leader)
			next := c.leader()
			if next == 1 {
				slowWins++
			}
			c.send(next, "q", "job")
			if behind := time.Now().UnixMilli() - c.nodes[next].FSM().Now(); behind < -10 || behind > 50 {
				c.t.Errorf("%s leads, and the state's clock is %d ms behind", name(next), behind)
			}
			c.restart(leader)
		}
	})
}

// A long poll must survive several leader changes, and end normally when its node drains.
func TestLongPollSurvivesLeaderChanges(t *testing.T) {
	t.Parallel()
	for _, drain := range []bool{false, true} {
		virtual(t, "wal", 3, nil, func(c *virtualCluster) {
			c.createQueue(0, "q")
			first := c.leader()
			via, third := (first+1)%3, (first+2)%3
			result := c.poll(via)
			waits := func() bool {
				l := c.nodes[c.leader()].replica.Load().Leadership()
				return l != nil && l.HasLongPolls()
			}
			c.await("the poll to wait", waits)
			c.lead(third)
			c.await("the poll to wait at the second leader", waits)
			time.Sleep(leaderWait + time.Second)
			if drain {
				c.nodes[via].draining.forShutdown()
				if got := (<-result).GetReceive().GetDeliveries(); len(got) != 0 {
					c.t.Errorf("received %v", got)
				}
			} else {
				c.lead(first)
				c.await("the poll to wait at the third leader", waits)
				c.send(third, "q", "job")
				if got := (<-result).GetReceive().GetDeliveries(); len(got) != 1 {
					c.t.Errorf("received %v", got)
				}
			}
		})
	}
}
