package cluster

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// pollWithLease starts a long poll through node i, and returns the function that waits for its messages.
func (c *virtualCluster) pollWithLease(i int, queue string) func() ([]*fsmpb.Delivery, Lease) {
	return c.receiveWithLease(i, receiveCommand(queue, 1))
}

func (c *virtualCluster) receiveWithLease(i int, receive *fsmpb.Command) func() ([]*fsmpb.Delivery, Lease) {
	var lease Lease
	done := make(chan *fsmpb.Result, 1)
	go func() {
		ctx, cancel := context.WithTimeout(WithLease(c.t.Context(), &lease), 24*time.Second)
		defer cancel()
		result, err := c.nodes[i].Receive(ctx, receive, 20*time.Second)
		if err != nil {
			c.t.Errorf("%v: %v", receive, err)
		}
		done <- result
	}()
	return func() ([]*fsmpb.Delivery, Lease) {
		result := <-done
		return result.GetReceive().GetDeliveries(), lease
	}
}

func (c *virtualCluster) createQueueWithLease(queue string, seconds uint32) {
	create := createQueueCommand(queue)
	create.GetCreateQueue().Settings.VisibilityTimeoutS = seconds
	c.propose(c.leader(), create)
}

func TestLateMessagesAreReceivedAgain(t *testing.T) {
	t.Parallel()
	var ahead atomic.Int64
	virtual(t, "wal", 3, func(c *Config) {
		c.Wall = func() time.Time { return time.Now().Add(time.Duration(ahead.Load())) }
	}, func(c *virtualCluster) {
		const ms = time.Millisecond
		for _, test := range []struct {
			queue         string
			stall, clocks time.Duration
			lost, taken   bool   // the response is lost; another consumer gets the message
			delivery      uint32 // 0: none
		}{
			{queue: "in-time", stall: 700 * ms, delivery: 1},
			{queue: "half-over", stall: 1200 * ms, delivery: 2},
			{queue: "expired", stall: 2500 * ms, delivery: 2},
			{queue: "stored-result", stall: 1200 * ms, lost: true, delivery: 2},
			{queue: "clocks-ahead", clocks: 4 * time.Second, delivery: 1},
			{queue: "clocks-behind", stall: 1200 * ms, clocks: -time.Hour, delivery: 2},
			{queue: "taken", stall: 2500 * ms, taken: true},
		} {
			leader := c.leader()
			via := (leader + 1) % 3
			ahead.Store(int64(test.clocks))
			c.createQueueWithLease(test.queue, 2)
			await := c.pollWithLease(via, test.queue)
			time.Sleep(3 * time.Second) // the wait for a message is not part of the lease
			c.network.hold(address(leader), address(via), true)
			c.send(leader, test.queue, "job")
			time.Sleep(test.stall)
			if test.taken {
				other := receiveCommand(test.queue, 1)
				other.GetReceiveMessage().VisibilityTimeoutS = new(uint32(300))
				c.propose(leader, other)
			}
			if test.lost {
				c.network.isolate(address(via))
				c.network.heal(address(via))
			}
			c.network.hold(address(leader), address(via), false)
			got, lease := await()
			if test.delivery == 0 && len(got) == 0 {
				continue
			}
			if len(got) != 1 || got[0].Delivery != test.delivery || got[0].Count != 1 {
				c.t.Errorf("%s: got %v, want delivery %d as the first attempt", test.queue, got, test.delivery)
				continue
			}
			left := time.Duration(got[0].DeadlineMs-c.nodes[leader].replica.Load().Leadership().Now()) * ms
			between(c.t, test.queue+": the rest of the lease", lease.Length-lease.Age(), left-100*ms, left+2*ms)
		}
	})
}

func TestShortLeasesArriveInASlowCluster(t *testing.T) {
	t.Parallel()
	virtual(t, "wal", 3, func(c *Config) { c.Heartbeat = 3 * time.Second }, func(c *virtualCluster) {
		c.createQueueWithLease("q", 1)
		via := (c.leader() + 1) % 3
		c.send(via, "q", "job")
		c.network.change(func() { c.network.delay = 300 * time.Millisecond })
		if got, lease := c.pollWithLease(via, "q")(); len(got) != 1 || got[0].Count != 1 || lease.IsHalfOver() {
			c.t.Fatalf("got %v after %s of the lease", got, lease.Age())
		}
		c.network.change(func() { c.network.delay = 0 })
		time.Sleep(5 * time.Second)
		c.pollWithLease(via, "q")()
		if got, _ := c.pollWithLease(via, "q")(); len(got) != 1 || time.Until(time.UnixMilli(got[0].DeadlineMs)) > 1500*time.Millisecond {
			c.t.Errorf("leases stay longer in a cluster that is fast again: %v", got)
		}
	})
}

// TestLateMessageDoesNotDieUnseen stalls the only attempt of a message until its lease has expired.
func TestLateMessageDoesNotDieUnseen(t *testing.T) {
	t.Parallel()
	virtual(t, "wal", 3, nil, func(c *virtualCluster) {
		for queue, delivery := range map[string]uint32{"polled": 1, "pushed": 2} {
			leader, create, receive := c.leader(), createQueueCommand(queue), receiveCommand(queue, 1)
			via, settings := (leader+1)%3, create.GetCreateQueue().Settings
			settings.VisibilityTimeoutS, settings.MaxAttempts, receive.GetReceiveMessage().Pushed = 2, 1, queue == "pushed"
			c.propose(leader, create)
			await := c.receiveWithLease(via, receive)
			time.Sleep(3 * time.Second)
			c.network.hold(address(leader), address(via), true)
			c.send(leader, queue, "job")
			time.Sleep(2500 * time.Millisecond)
			c.network.hold(address(leader), address(via), false)
			if got, lease := await(); len(got) != 1 || got[0].Delivery != delivery || lease.IsHalfOver() {
				c.t.Errorf("%s: got %v with the lease %v, want delivery %d", queue, got, lease, delivery)
			}
		}
	})
}
