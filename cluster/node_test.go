package cluster

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/limits"
)

func TestEmptyReceiveNeedsNoLogEntry(t *testing.T) {
	t.Parallel()
	virtual(t, "bolt", 3, nil, func(c *virtualCluster) {
		t := c.t
		c.createQueue(0, "q")
		leader := c.leader()
		r := c.nodes[leader].replica.Load()
		before := r.Raft().CommitIndex()
		for i := range 1_000 {
			if got := c.receive(i%3, "q", 1, 0); len(got) != 0 {
				t.Fatalf("received %q from an empty queue", got)
			}
		}
		if after := r.Raft().CommitIndex(); after != before {
			t.Errorf("1,000 empty receives made %d log entries", after-before)
		}
	})
}

func TestParallelSendsShareEntries(t *testing.T) {
	t.Parallel()
	virtual(t, "bolt", 1, measured, func(c *virtualCluster) {
		t := c.t
		c.createQueue(0, "q")
		l := c.nodes[c.leader()].replica.Load().Leadership()
		entries, commands := c.nodes[0].proposed(t)
		c.nodes[0].merger.sends.Add(-256) // so that each send is a command, as if it came from another node
		release := l.HoldWrites()
		var all sync.WaitGroup
		for i := range 256 {
			all.Go(func() { c.send(0, "q", fmt.Sprint(i)) })
		}
		eventually(t, "256 sends in the queue", func() bool {
			return l.Pending() == 256
		})
		release()
		all.Wait()
		entriesAfter, commandsAfter := c.nodes[0].proposed(t)
		if commandsAfter-commands != 256 || entriesAfter-entries >= 64 {
			t.Errorf("%d commands in %d entries, want 256 in fewer than 64", commandsAfter-commands, entriesAfter-entries)
		}
	})
}

func TestLongPolls(t *testing.T) {
	t.Parallel()
	c := newTestCluster(t, "bolt", 3, nil)
	c.createQueue(0, "q")
	leader := c.leader()
	received := make(chan string, 64)
	var polls sync.WaitGroup
	for i := range 30 {
		polls.Go(func() {
			for _, body := range c.receive(i%3, "q", 1, 20*time.Second) {
				received <- body
			}
		})
	}
	l := c.nodes[leader].replica.Load().Leadership()
	parked := func() int { return l.LongPolls()["q"] }
	eventually(t, "30 waiting receives", func() bool { return parked() == 30 })
	details, err := c.nodes[(leader+1)%3].Read(t.Context(), &fsmpb.Query{Principal: admin, Op: &fsmpb.Query_GetQueue{GetQueue: &fsmpb.GetQueue{Name: "q"}}})
	if err != nil || details.GetQueue().GetLongPolls() != 30 {
		t.Errorf("the queue has %d long polls, want 30: %v", details.GetQueue().GetLongPolls(), err)
	}
	entries, commands := c.nodes[leader].proposed(t)
	c.send((leader+1)%3, "q", "one")
	if got := <-received; got != "one" {
		t.Errorf("received %q", got)
	}
	if after, more := c.nodes[leader].proposed(t); after-entries != 1 || more-commands != 2 {
		t.Errorf("one message for 30 waiting receives made %d entries and %d commands, want one entry with a send and a receive", after-entries, more-commands)
	}
	if parked() != 29 {
		t.Errorf("%d receives wait, want 29", parked())
	}
	for i := range 29 {
		c.send(i%3, "q", fmt.Sprint(i))
	}
	polls.Wait()
	close(received)
	if n := len(received); n != 29 {
		t.Errorf("29 messages woke %d receives", n)
	}
}

func TestDisconnectedClientReturnsMessages(t *testing.T) {
	t.Parallel()
	virtual(t, "bolt", 3, nil, func(c *virtualCluster) {
		t := c.t
		c.createQueue(0, "q")
		leader := c.leader()
		w := c.nodes[leader].replica.Load().Leadership()
		for i := range 3 {
			ctx, cancel := context.WithCancel(context.Background())
			done := make(chan error, 1)
			go func() {
				_, err := c.nodes[i].Receive(ctx, receiveCommand("q", 1), 20*time.Second)
				done <- err
			}()
			eventually(t, "the receive to wait", w.HasLongPolls)
			cancel()
			if err := <-done; err == nil {
				t.Error("a cancelled receive has a result")
			}
			eventually(t, "the leader to forget the receive", func() bool { return !w.HasLongPolls() })
			c.send(i, "q", "job")
			if got := c.receive(i, "q", 1, 0); !slices.Equal(got, []string{"job"}) {
				t.Errorf("received %q after a client of node %d had gone", got, i)
			}
		}
	})
}

func TestLateReceiveIsReturned(t *testing.T) {
	t.Parallel()
	virtual(t, "bolt", 1, nil, func(c *virtualCluster) {
		t := c.t
		c.createQueue(0, "q")
		c.send(0, "q", "job")
		ctx, cancel := context.WithCancel(context.Background())
		cancel() // the client disconnects before the receive is applied
		if _, err := c.nodes[0].Receive(ctx, receiveCommand("q", 1), 0); err == nil {
			t.Error("a cancelled receive has a result")
		}
		if got := c.receive(0, "q", 1, 20*time.Second); !slices.Equal(got, []string{"job"}) {
			t.Errorf("received %q", got)
		}
	})
}

func TestNoWritesWithoutQuorum(t *testing.T) {
	t.Parallel()
	virtual(t, "bolt", 3, nil, func(c *virtualCluster) {
		t := c.t
		c.createQueue(0, "q")
		leader := c.leader()
		c.stop((leader + 1) % 3)
		c.stop((leader + 2) % 3)
		eventually(t, "the leader to step down", func() bool {
			return c.nodes[leader].replica.Load().Raft().State() != raft.Leader
		})
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		_, err := c.nodes[leader].Propose(ctx, sendCommand("q", "job"))
		failure, ok := err.(*errcode.Error)
		if !ok || failure.Code != CodeNoLeader || failure.Unknown {
			t.Errorf("a send without a majority: %v", err)
		}
		if reasons := c.nodes[leader].Ready(); len(reasons) == 0 {
			t.Error("a node without a majority says it is ready")
		}
	})
}

func TestDrainTransfersLeadershipAndEndsLongPolls(t *testing.T) {
	t.Parallel()
	virtual(t, "bolt", 3, nil, func(c *virtualCluster) {
		t := c.t
		c.createQueue(0, "q")
		leader := c.leader()
		poll := make(chan *fsmpb.Result, 1)
		go func() {
			result, err := c.nodes[leader].Receive(context.Background(), receiveCommand("q", 1), 20*time.Second)
			if err != nil {
				t.Error(err)
			}
			poll <- result
		}()
		eventually(t, "the receive to wait", c.nodes[leader].replica.Load().Leadership().HasLongPolls)
		ctx, cancel := context.WithTimeout(context.Background(), testDeadline)
		defer cancel()
		c.nodes[leader].Drain(ctx)
		if result := <-poll; len(result.GetReceive().Deliveries) != 0 {
			t.Errorf("the poll got %v", result)
		}
		if reasons := c.nodes[leader].Ready(); len(reasons) == 0 {
			t.Error("a draining node says it is ready")
		}
		if next := c.nodes[leader].replica.Load().Leader(); next == c.nodes[leader].ID() || next == "" {
			t.Errorf("leader after the drain is %q", next)
		}
		c.send(leader, "q", "forwarded")
	})
}

// A long poll on a node that is about to stop must return messages that are ready.
func TestDrainingNodeReceivesReadyMessages(t *testing.T) {
	t.Parallel()
	virtual(t, "bolt", 2, nil, func(c *virtualCluster) {
		t := c.t
		c.createQueue(0, "q")
		c.send(0, "q", "job")
		ctx, cancel := context.WithTimeout(context.Background(), testDeadline)
		defer cancel()
		via := c.nodes[c.leader()]
		via.Drain(ctx)
		result, err := via.Receive(ctx, receiveCommand("q", 1), limits.MaxWait)
		if err != nil {
			t.Fatal(err)
		}
		if got := result.GetReceive().GetDeliveries(); len(got) != 1 {
			t.Errorf("received %v though a message was ready", got)
		}
	})
}

// A receive applies its deletes once and at once, in one log entry, even if it then becomes a long
// poll.
func TestReceiveWithDeletesStartsLongPoll(t *testing.T) {
	t.Parallel()
	virtual(t, "bolt", 3, nil, func(c *virtualCluster) {
		t := c.t
		c.createQueue(0, "q")
		c.send(0, "q", "first")
		leader := c.leader()
		via := (leader + 1) % 3
		ctx, cancel := context.WithTimeout(context.Background(), testDeadline)
		defer cancel()
		first, err := c.nodes[via].Receive(ctx, receiveCommand("q", 1), 0)
		if err != nil {
			t.Fatal(err)
		}
		d := first.GetReceive().Deliveries[0]
		command := receiveCommand("q", 1)
		command.GetReceiveMessage().Delete = []*fsmpb.Receipt{{Queue: first.GetReceive().Queue, Number: d.Number, Delivery: d.Delivery}}
		l := c.nodes[leader].replica.Load().Leadership()
		before, _ := c.nodes[leader].proposed(t)
		second := make(chan *fsmpb.Result, 1)
		go func() {
			result, err := c.nodes[via].Receive(ctx, command, 20*time.Second)
			if err != nil {
				t.Error(err)
			}
			second <- result
		}()
		eventually(t, "the receive to wait", l.HasLongPolls)
		if after, _ := c.nodes[leader].proposed(t); after != before+1 {
			t.Errorf("deleting and finding nothing made %d entries, want 1", after-before)
		}
		c.send(leader, "q", "second")
		got := (<-second).GetReceive()
		if len(got.GetDeliveries()) != 1 || len(got.GetDeleteErrors()) != 1 || got.DeleteErrors[0].Code != "" {
			t.Errorf("received %v", got)
		}
	})
}

// A drain ends long polls. The response must still contain the results of the deletes.
func TestDrainEndsLongPollWithDeletes(t *testing.T) {
	t.Parallel()
	virtual(t, "bolt", 2, nil, func(c *virtualCluster) {
		t := c.t
		c.createQueue(0, "q")
		c.send(0, "q", "job")
		leader := c.leader()
		via := c.nodes[1-leader]
		ctx, cancel := context.WithTimeout(context.Background(), testDeadline)
		defer cancel()
		first, err := via.Receive(ctx, receiveCommand("q", 1), 0)
		if err != nil {
			t.Fatal(err)
		}
		d := first.GetReceive().Deliveries[0]
		command := receiveCommand("q", 1)
		command.GetReceiveMessage().Delete = []*fsmpb.Receipt{{Queue: first.GetReceive().Queue, Number: d.Number, Delivery: d.Delivery}}
		second, began := make(chan *fsmpb.Result, 1), time.Now()
		go func() {
			result, err := via.Receive(ctx, command, limits.MaxWait)
			if err != nil {
				t.Error(err)
			}
			second <- result
		}()
		eventually(t, "the receive to wait", c.nodes[leader].replica.Load().Leadership().HasLongPolls)
		via.Drain(ctx)
		got := (<-second).GetReceive()
		if len(got.GetDeliveries()) != 0 || len(got.GetDeleteErrors()) != 1 || got.DeleteErrors[0].Code != "" {
			t.Errorf("received %v", got)
		}
		if time.Since(began) >= limits.MaxWait {
			t.Error("the drain did not end the receive")
		}
	})
}
