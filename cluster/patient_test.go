package cluster

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// leaseKnownJob sends a job to the queue q, leases it, and waits until node 1 knows that.
func (c *virtualCluster) leaseKnownJob() *fsmpb.Receipt {
	send := sendCommand("q", "job")
	send.GetSendMessage().Messages[0].Group = "group"
	c.propose(0, send)
	ctx, cancel := context.WithTimeout(context.Background(), testDeadline)
	defer cancel()
	received, err := c.nodes[0].Receive(ctx, receiveCommand("q", 1), 0)
	if err != nil {
		c.t.Fatal(err)
	}
	eventually(c.t, "n1 to apply the lease", func() bool { return c.nodes[1].FSM().Position().Index == c.lastEntry() })
	d := received.GetReceive().Deliveries[0]
	return &fsmpb.Receipt{Queue: received.GetReceive().Queue, Number: d.Number, Delivery: d.Delivery}
}

func (c *virtualCluster) lastEntry() uint64 { return c.nodes[0].FSM().Position().Index }

// deletePatiently returns a function that waits for the result, and says how long it has taken.
func (c *virtualCluster) deletePatiently(i int, receipt *fsmpb.Receipt) func() time.Duration {
	took, began := make(chan time.Duration, 1), time.Now()
	part := &fsmpb.Part{Session: fmt.Sprint("worker-", receipt.Number), Queue: "q", Operations: []*fsmpb.Operation{{Number: 1, TimeMs: c.nodes[i].FSM().Now(), Delete: receipt}}}
	c.nodes[i].Merge(admin, part, true, began.Add(testDeadline), func(results []*fsmpb.OperationResult, _ bool, err *errcode.Error) {
		if err != nil || results[0].Error != nil {
			c.t.Errorf("the delete has the result %v, %v", results, err)
		}
		took <- time.Since(began)
	})
	synctest.Wait()
	return func() time.Duration { return <-took }
}

func TestPatientDeleteJoinsTheNextEntryOrGetsItsOwn(t *testing.T) {
	t.Parallel()
	virtual(t, "bolt", 3, nil, func(c *virtualCluster) {
		c.createQueue(0, "q")
		c.lead(0)
		for node := range 2 {
			if took := c.deletePatiently(node, c.leaseKnownJob())(); took == 0 || took > 25*time.Millisecond {
				c.t.Errorf("at n%d, a delete without other traffic takes %s", node, took)
			}
		}
		receipt := c.leaseKnownJob()
		before, deleted := c.lastEntry(), c.deletePatiently(0, receipt)
		c.send(1, "q", "urgent")
		if took, entries := deleted(), c.lastEntry()-before; took != 0 || entries != 1 {
			c.t.Errorf("a delete and a send take %s and %d entries", took, entries)
		}
		receipt = c.leaseKnownJob()
		deleted = c.deletePatiently(1, receipt)
		if c.send(1, "q", "urgent"); deleted() > 15*time.Millisecond {
			c.t.Error("a send has not taken the delete along to the leader")
		}
	})
}

func TestOnlyASecondPollOfAnEmptyQueueIsSpare(t *testing.T) {
	var p ownPolls
	for i, step := range []struct{ wasEmpty, isSpare bool }{{true, false}, {false, false}, {true, true}} {
		if got := p.begin("q", step.wasEmpty); got != step.isSpare {
			t.Errorf("poll %d is spare: %t", i+1, got)
		}
	}
	p.end("q")
	p.end("q")
	if p.begin("q", true) {
		t.Error("a poll is spare although the only other one may not have left the node")
	}
	p.end("q")
	if p.end("q"); len(p.queues) > 0 {
		t.Errorf("left over: %v", p.queues)
	}
}

// pollAsWorker begins the long poll of a subscription at node 1. The channel tells when it has got a job.
func (c *virtualCluster) pollAsWorker(ctx context.Context) <-chan time.Time {
	got, poll := make(chan time.Time, 1), receiveCommand("q", 1)
	poll.GetReceiveMessage().Pushed = true
	go func() {
		result, err := c.nodes[1].Receive(ctx, poll, time.Second)
		if err != nil || len(result.GetReceive().GetDeliveries()) != 1 {
			c.t.Errorf("the poll has the result %v, %v", result, err)
		}
		got <- time.Now()
	}()
	synctest.Wait()
	return got
}

// The first worker has no slot left after its job, so no other poll follows that would take the spare one along.
func TestSparePollLeavesWhenTheOtherOneIsUsedUp(t *testing.T) {
	t.Parallel()
	virtual(t, "bolt", 3, nil, func(c *virtualCluster) {
		c.createQueue(0, "q")
		c.lead(0)
		ctx, cancel := context.WithTimeout(context.Background(), testDeadline)
		defer cancel()
		first, spare := c.pollAsWorker(ctx), c.pollAsWorker(AfterEmptying(ctx))
		c.send(0, "q", "first")
		c.send(0, "q", "second")
		sent := time.Now()
		<-first
		if waited := (<-spare).Sub(sent); waited > 0 {
			c.t.Errorf("a job has waited %s for a free worker", waited)
		}
	})
}
