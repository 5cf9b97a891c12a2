package cluster

import (
	"context"
	"testing"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// nextJob receives a job of the queue q through node i, and returns its receipt.
func (c *testCluster) nextJob(i int) *fsmpb.Receipt {
	ctx, cancel := context.WithTimeout(context.Background(), testDeadline)
	defer cancel()
	result, err := c.nodes[i].Receive(ctx, receiveCommand("q", 1), testDeadline/2)
	got := result.GetReceive()
	if err != nil || len(got.GetDeliveries()) != 1 {
		c.t.Errorf("receive through %s: %v, %v", name(i), result, err)
		return nil
	}
	return &fsmpb.Receipt{Queue: got.Queue, Number: got.Deliveries[0].Number, Delivery: got.Deliveries[0].Delivery}
}

// operate applies an operation through node 0.
func (c *testCluster) operate(o *fsmpb.Operation) error {
	r := <-c.merge(0, "", o, testDeadline)
	if r.err != nil {
		return r.err
	}
	return errcode.Of(r.results[0].Error)
}

// signalWays returns a function for each way on which a signal can reach the log.
func (c *testCluster) signalWays(number uint64) map[string]func() error {
	signal := &fsmpb.SignalMessage{Queue: "q", Job: &fsmpb.Receipt{Number: number}, Name: "go"}
	return map[string]func() error{
		"request": func() error {
			command := &fsmpb.Command{Principal: admin, Op: &fsmpb.Command_SignalMessage{SignalMessage: signal}}
			_, err := c.proposeWithin(0, command, testDeadline)
			return err
		},
		"stream": func() error { return c.operate(&fsmpb.Operation{Signal: signal}) },
	}
}

func TestSignalReachesALongPollInItsOwnEntry(t *testing.T) {
	t.Parallel()
	virtual(t, "bolt", 3, nil, func(c *virtualCluster) {
		c.createQueue(0, "q")
		c.send(0, "q", "job")
		job, leader := c.nextJob(1), c.nodes[c.leader()]
		for way, signal := range c.signalWays(job.GetNumber()) {
			wait := &fsmpb.MessageReturn{Receipt: job, Wait: &fsmpb.Wait{Kind: fsmpb.StepKind_SIGNAL, Name: "go"}}
			if err := c.operate(&fsmpb.Operation{Return: wait}); err != nil {
				c.t.Fatal(err)
			}
			woken := make(chan *fsmpb.Receipt, 1)
			go func() { woken <- c.nextJob(1) }()
			eventually(c.t, "the long poll", leader.replica.Load().Leadership().HasLongPolls)
			entries, commands := leader.proposed(c.t)
			if err := signal(); err != nil {
				c.t.Error(err)
			}
			job = <-woken
			if after, more := leader.proposed(c.t); after-entries != 1 || more-commands != 2 {
				c.t.Errorf("%s: %d entries with %d commands, want one with a signal and a receive", way, after-entries, more-commands)
			}
		}
	})
}

func TestLowDisksRejectSignalsButNoSteps(t *testing.T) {
	t.Parallel()
	disks := newTestDisks()
	virtual(t, "bolt", 3, disks.use, func(c *virtualCluster) {
		c.createQueue(0, "q")
		c.send(0, "q", "job")
		for i := range c.nodes {
			disks.free[i].Store(tight)
		}
		eventually(c.t, "sends to be rejected", func() bool { return c.nodes[c.leader()].sendsRejected.Load() })
		job := c.nextJob(0)
		for way, signal := range c.signalWays(job.GetNumber()) {
			if err := signal(); !errcode.Has(err, CodeDiskLow) {
				c.t.Errorf("a signal as a %s: %v", way, err)
			}
		}
		call := &fsmpb.Wait{Kind: fsmpb.StepKind_CALL, Name: "c", Queue: "q", Children: sendCommand("q", "x").GetSendMessage().Messages}
		for _, o := range []*fsmpb.Operation{
			{Change: &fsmpb.VisibilityChange{Receipt: job, VisibilityTimeoutS: 30, Step: &fsmpb.Step{Name: "s"}}},
			{Return: &fsmpb.MessageReturn{Receipt: job, Wait: call}},
		} {
			if err := c.operate(o); err != nil {
				c.t.Errorf("%v: %v", o, err)
			}
		}
	})
}
