package cluster

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/fsm/errcode"
)

func TestLeadershipTransferToChosenNode(t *testing.T) {
	t.Parallel()
	virtual(t, "bolt", 3, nil, func(c *virtualCluster) {
		t := c.t
		c.createQueue(0, "q")
		ctx, cancel := context.WithTimeout(context.Background(), testDeadline)
		defer cancel()
		first := c.leader()
		for step := range 3 { // once through each node
			target := (first + step + 1) % 3
			leader, err := c.nodes[step].TransferLeadership(ctx, name(target))
			if err != nil || leader != name(target) {
				t.Fatalf("to %s: %q, %v", name(target), leader, err)
			}
			if got := c.leader(); got != target {
				t.Errorf("%s leads, want %s", name(got), name(target))
			}
			again, err := c.nodes[step].TransferLeadership(ctx, name(target))
			if err != nil || again != name(target) {
				t.Errorf("to the one that leads: %q, %v", again, err)
			}
		}
		before := c.leader()
		leader, err := c.nodes[0].TransferLeadership(ctx, "")
		if err != nil || leader == name(before) || leader == "" {
			t.Errorf("to anybody: %q, %v", leader, err)
		}
		if reasons := c.nodes[before].Ready(); len(reasons) != 0 {
			t.Errorf("the old leader is not ready: %v", reasons)
		}

		present := c.leader()
		down := (present + 1) % 3
		c.stop(down)
		for target, want := range map[string]string{"nobody": CodeMemberNotFound, name(down): CodeMajorityAtRisk} {
			_, err := c.nodes[present].TransferLeadership(ctx, target)
			if e, ok := errors.AsType[*errcode.Error](err); !ok || e.PublicCode() != want || e.Unknown || e.Names[0] != target {
				t.Errorf("to %s: %v", target, err)
			}
		}
		c.stop((present + 2) % 3)
		_, err = c.nodes[present].TransferLeadership(ctx, "")
		if e, ok := errors.AsType[*errcode.Error](err); !ok || e.PublicCode() != CodeMajorityAtRisk && e.Code != CodeNoLeader {
			t.Errorf("with nobody to take over: %v", err)
		}
	})
}

// Sends continue through all nodes during leadership transfers, and each must succeed.
func TestSendsSucceedDuringTransfer(t *testing.T) {
	t.Parallel()
	c := newTestCluster(t, "bolt", 3, nil)
	c.createQueue(0, "q")
	ctx, cancel := context.WithTimeout(context.Background(), testDeadline)
	defer cancel()
	var stop atomic.Bool
	var sent atomic.Int64
	var senders sync.WaitGroup
	for i := range 12 {
		senders.Go(func() {
			for k := 0; !stop.Load(); k++ {
				if _, err := c.nodes[i%3].Propose(ctx, sendCommand("q", fmt.Sprint(i, k))); err != nil {
					t.Errorf("a send during a transfer: %v", err)
					return
				}
				sent.Add(1)
			}
		})
	}
	for range 4 {
		seen := sent.Load()
		eventually(t, "sends to go on", func() bool { return sent.Load() > seen+50 })
		eventually(t, "a transfer", func() bool {
			_, err := c.nodes[0].TransferLeadership(ctx, "")
			if errcode.Has(err, CodeMajorityAtRisk) {
				return false // the other nodes are busy and have not reported to the leader
			}
			if err != nil {
				t.Error(err)
			}
			return true
		})
	}
	stop.Store(true)
	senders.Wait()
	leader := c.nodes[c.leader()]
	if n, _ := leader.FSM().ReadyMessages("q"); n != sent.Load() {
		t.Errorf("%d messages are there, %d were acknowledged", n, sent.Load())
	}
}

// A transfer whose deadline has passed must not start.
func TestExpiredTransferChangesNothing(t *testing.T) {
	t.Parallel()
	virtual(t, "bolt", 2, nil, func(c *virtualCluster) {
		t := c.t
		c.createQueue(0, "q")
		leader := c.leader()
		n := c.nodes[leader]
		l := n.replica.Load().Leadership()
		ctx, cancel := context.WithCancel(context.Background())
		cancel()
		if err := l.TransferTo(ctx, c.nodes[1-leader].ID(), name(1-leader)); err == nil || err.Code != CodeNotTransferred || err.Unknown {
			t.Errorf("a hand-over without time: %+v", err)
		}
		c.send(leader, "q", "job")
	})
}

// A transfer that times out while it waits for pending writes must not start later.
func TestTransferTimeoutBeforeStartIsNotApplied(t *testing.T) {
	t.Parallel()
	virtual(t, "bolt", 2, nil, func(c *virtualCluster) {
		t := c.t
		c.createQueue(0, "q")
		leader := c.leader()
		n := c.nodes[leader]
		l := n.replica.Load().Leadership()
		release := l.HoldWrites()
		sent := make(chan error, 1)
		go func() { sent <- trySend(c.testCluster, leader) }()
		eventually(t, "a send to wait", func() bool { return l.Pending() > 0 })
		ctx, cancel := context.WithTimeout(context.Background(), 20*time.Millisecond)
		defer cancel()
		if err := l.TransferTo(ctx, c.nodes[1-leader].ID(), name(1-leader)); err == nil || err.Unknown {
			t.Errorf("a hand-over behind a send: %+v", err)
		}
		release()
		if err := <-sent; err != nil {
			t.Errorf("the send that was waiting: %v", err)
		}
		c.send(leader, "q", "job")
		if n.replica.Load().Leadership() != l {
			t.Error("the leadership moved all the same")
		}
	})
}

// Raft cannot cancel a transfer that it has started.
func TestFailedRaftTransferIsUnknown(t *testing.T) {
	t.Parallel()
	virtual(t, "bolt", 3, nil, func(c *virtualCluster) {
		t := c.t
		c.createQueue(0, "q")
		leader := c.leader()
		target := (leader + 1) % 3
		id := c.nodes[target].ID()
		c.stop(target)
		n := c.nodes[leader]
		ctx, cancel := context.WithTimeout(context.Background(), testDeadline)
		defer cancel()
		if err := n.replica.Load().Leadership().TransferTo(ctx, id, name(target)); err == nil || !err.Unknown {
			t.Errorf("a transfer to a node that is down: %+v", err)
		}
	})
}
